// Runs one load on a ZooKeeper ensemble or an etcd cluster. The only argument is a plan as JSON.
// The program prints "open" and "closed" around the measured window, and then the result as JSON.
// It fails as soon as one request fails.
package main

import (
	"encoding/json"
	"fmt"
	"log"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

// More would overflow Apache's listen backlog.
const connectsAtOnce = 50

// test/bench/load/workloads.ts and test/bench/etcd/loads.ts describe the fields.
type plan struct {
	IsEtcd, AsksLeader                                  bool
	Ports                                               []int
	Root                                                string
	Sessions, Depth, Keys, SizeBytes, Rate, ReadPercent int
	WarmupMs, TimeMs                                    float64
}

type session struct {
	client
	keys []string
}

type load struct {
	plan
	isOpen, isStopped atomic.Bool
	workers           sync.WaitGroup
	mutex             sync.Mutex
	latencies         []time.Duration
}

func main() {
	var l load
	check(json.Unmarshal([]byte(os.Args[1]), &l.plan))
	sessions := make([]session, l.Sessions)
	for i := range sessions {
		l.workers.Go(func() { sessions[i] = openSession(l.plan, i) })
		if (i+1)%connectsAtOnce == 0 {
			l.workers.Wait()
		}
	}
	l.workers.Wait()

	if l.Rate > 0 {
		l.workers.Go(func() { l.sendAtRate(sessions) })
	} else {
		l.saturate(sessions)
	}
	time.Sleep(time.Duration(l.WarmupMs) * time.Millisecond)
	opened := time.Now()
	l.isOpen.Store(true)
	fmt.Println("open")
	time.Sleep(time.Duration(l.TimeMs) * time.Millisecond)
	l.isOpen.Store(false)
	window := time.Since(opened)
	fmt.Println("closed")
	l.isStopped.Store(true)
	l.workers.Wait()

	// The caller reads this process's CPU time, and closes standard input when it has done so.
	fmt.Scanln()
	report(l.latencies, window)
	for _, s := range sessions {
		l.workers.Go(s.close)
	}
	l.workers.Wait()
}

func openSession(p plan, index int) session {
	c, err := connect(p, p.Ports[index%len(p.Ports)], strings.Repeat("x", p.SizeBytes))
	check(err)
	keys := make([]string, p.Keys)
	for i := range keys {
		keys[i] = fmt.Sprintf("%s-s%d-k%d", p.Root, index, i)
		check(c.create(keys[i]))
	}
	return session{c, keys}
}

// Both libraries block until the reply arrives, so each request in flight needs a goroutine.
func (l *load) saturate(sessions []session) {
	for _, s := range sessions {
		for range l.Depth {
			l.workers.Go(func() {
				for !l.isStopped.Load() {
					l.request(s, time.Now())
				}
			})
		}
	}
}

// Latency counts from the time at which a request was due, so a slow reply hides no delay.
func (l *load) sendAtRate(sessions []session) {
	started := time.Now()
	for turn := 0; !l.isStopped.Load(); turn++ {
		due := started.Add(time.Duration(turn) * time.Second / time.Duration(l.Rate))
		time.Sleep(time.Until(due))
		l.workers.Go(func() { l.request(sessions[turn%len(sessions)], due) })
	}
}

func (l *load) request(s session, due time.Time) {
	key := s.keys[rand.IntN(len(s.keys))]
	if rand.IntN(100) < l.ReadPercent {
		size, err := s.get(key)
		check(err)
		if size != l.SizeBytes {
			log.Fatalf("%s has %d bytes, expected %d", key, size, l.SizeBytes)
		}
	} else {
		check(s.set(key))
	}
	if l.isOpen.Load() {
		latency := time.Since(due)
		l.mutex.Lock()
		l.latencies = append(l.latencies, latency)
		l.mutex.Unlock()
	}
}

func report(latencies []time.Duration, window time.Duration) {
	count := len(latencies)
	if count == 0 {
		log.Fatal("no request was answered during the measured window")
	}
	slices.Sort(latencies)
	check(json.NewEncoder(os.Stdout).Encode(map[string]int64{
		"operations": int64(count),
		"windowUs":   window.Microseconds(),
		"p50Us":      latencies[count/2].Microseconds(),
		"p99Us":      latencies[count*99/100].Microseconds(),
	}))
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
