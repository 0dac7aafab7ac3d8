package main

import (
	"context"
	"fmt"
	"net"
	"time"

	"github.com/go-zookeeper/zk"
	etcd "go.etcd.io/etcd/client/v3"
)

const connectionTimeout = 30 * time.Second

// A client has one connection to one member. Several goroutines may use it at once.
type client interface {
	create(key string) error
	set(key string) error
	// get returns the length of the value.
	get(key string) (int, error)
	close()
}

func connect(p plan, port int, value string) (client, error) {
	address := []string{fmt.Sprintf("127.0.0.1:%d", port)}
	if p.IsEtcd {
		conn, err := etcd.New(etcd.Config{Endpoints: address, DialTimeout: connectionTimeout})
		return etcdClient{conn, value, p.AsksLeader}, err
	}
	conn, _, err := zk.Connect(address, connectionTimeout, zk.WithLogInfo(false), zk.WithDialer(dial))
	return zooKeeperClient{conn, []byte(value), p.AsksLeader}, err
}

// go-zookeeper's own timeout of one second is too short on a busy machine.
func dial(network, address string, _ time.Duration) (net.Conn, error) {
	return net.DialTimeout(network, address, connectionTimeout)
}

type zooKeeperClient struct {
	conn       *zk.Conn
	value      []byte
	asksLeader bool
}

func (c zooKeeperClient) create(key string) error {
	_, err := c.conn.Create(key, c.value, 0, zk.WorldACL(zk.PermAll))
	return err
}

func (c zooKeeperClient) set(key string) error {
	_, err := c.conn.Set(key, c.value, -1)
	return err
}

func (c zooKeeperClient) get(key string) (int, error) {
	if c.asksLeader {
		if _, err := c.conn.Sync(key); err != nil {
			return 0, err
		}
	}
	value, _, err := c.conn.Get(key)
	return len(value), err
}

func (c zooKeeperClient) close() { c.conn.Close() }

type etcdClient struct {
	conn       *etcd.Client
	value      string
	asksLeader bool
}

func (c etcdClient) create(key string) error { return c.set(key) }

func (c etcdClient) set(key string) error {
	_, err := c.conn.Put(context.Background(), key, c.value)
	return err
}

func (c etcdClient) get(key string) (int, error) {
	var options []etcd.OpOption
	if !c.asksLeader {
		options = append(options, etcd.WithSerializable())
	}
	reply, err := c.conn.Get(context.Background(), key, options...)
	if err != nil || len(reply.Kvs) == 0 {
		return 0, err
	}
	return len(reply.Kvs[0].Value), nil
}

func (c etcdClient) close() { c.conn.Close() }
