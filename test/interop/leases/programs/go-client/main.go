// Sessions of go-zookeeper. ../../program.ts describes the lines.
package main

import (
	"bufio"
	"fmt"
	"os"
	"strconv"
	"strings"
	"syscall"
	"time"
	"unsafe"

	"github.com/go-zookeeper/zk"
)

const clockMonotonic = 1

var states = map[zk.State]string{
	zk.StateHasSession:   "connected",
	zk.StateDisconnected: "disconnected",
	zk.StateExpired:      "expired",
}

func say(name, what string) {
	// The package time does not reveal the clock that all processes share.
	var now syscall.Timespec
	syscall.Syscall(syscall.SYS_CLOCK_GETTIME, clockMonotonic, uintptr(unsafe.Pointer(&now)), 0)
	fmt.Println(now.Nano(), name, what)
}

// inOrder is the client's own provider, shuffled until it has the wanted order.
type inOrder struct {
	*zk.DNSHostProvider
	hosts string
}

func (provider inOrder) Init(servers []string) error {
	order := make([]string, len(servers))
	for strings.Join(order, ",") != provider.hosts {
		if err := provider.DNSHostProvider.Init(servers); err != nil {
			return err
		}
		for i := range order {
			order[i], _ = provider.Next()
		}
	}
	return nil
}

func open(name string, timeoutMs int, hosts string) *zk.Conn {
	report := func(event zk.Event) {
		if event.Type == zk.EventNodeDataChanged {
			say(name, "notified")
		} else if state, isKnown := states[event.State]; isKnown && event.Type == zk.EventSession {
			say(name, state)
		}
	}
	conn, _, err := zk.Connect(strings.Split(hosts, ","), time.Duration(timeoutMs)*time.Millisecond,
		zk.WithHostProvider(inOrder{zk.NewDNSHostProvider(), hosts}), zk.WithEventCallback(report))
	if err != nil {
		panic(err)
	}
	return conn
}

func execute(conn *zk.Conn, verb, path string) int32 {
	stat := &zk.Stat{}
	var err error
	switch verb {
	case "read":
		_, stat, err = conn.Get(path)
	case "write":
		stat, err = conn.Set(path, nil, -1)
	case "sync":
		_, err = conn.Sync(path)
	case "watch":
		_, _, _, err = conn.GetW(path)
	case "lock":
		err = zk.NewLock(conn, path, zk.WorldACL(zk.PermAll)).Lock()
	case "close":
		conn.Close()
	default:
		panic(verb)
	}
	if err != nil {
		return -1
	}
	return stat.Version
}

func main() {
	sessions := map[string]*zk.Conn{}
	for input := bufio.NewScanner(os.Stdin); input.Scan(); {
		words := strings.Fields(input.Text())
		name, verb, text := words[0], words[1], words[3]
		number, _ := strconv.Atoi(words[2])
		if verb == "open" {
			sessions[name] = open(name, number, text)
			continue
		}
		conn := sessions[name]
		go func() { say(name, fmt.Sprint("answer ", number, execute(conn, verb, text))) }()
	}
}
