package integration

import (
	"io"
	"net"
	"sync"
)

// A relay forwards TCP connections from clients to a member, so that tests can cut them.
type relay struct {
	listener net.Listener
	target   string
	copying  sync.WaitGroup

	mutex   sync.Mutex
	paused  bool
	waiting []net.Conn
	open    []net.Conn
}

func startRelay(address, target string) *relay {
	listener, err := net.Listen("tcp", address)
	must(err)
	r := &relay{listener: listener, target: target}
	r.copying.Add(1)
	go r.accept()
	return r
}

func (r *relay) DropConnections() {
	r.change(func() {
		for _, connection := range append(r.open, r.waiting...) {
			connection.Close()
		}
		r.open, r.waiting = nil, nil
	})
}

// PauseConnections makes new connections wait.
func (r *relay) PauseConnections()   { r.change(func() { r.paused = true }) }
func (r *relay) UnpauseConnections() { r.change(func() { r.paused = false }) }

func (r *relay) close() {
	r.listener.Close()
	r.copying.Wait()
}

func (r *relay) accept() {
	defer r.copying.Done()
	defer r.DropConnections()
	for {
		client, err := r.listener.Accept()
		if err != nil {
			return
		}
		r.change(func() { r.waiting = append(r.waiting, client) })
	}
}

// change changes the state, and then connects the clients that need not wait.
func (r *relay) change(how func()) {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	how()
	if r.paused {
		return
	}
	for _, client := range r.waiting {
		server, err := net.Dial("tcp", r.target)
		if err != nil {
			client.Close()
			continue
		}
		r.open = append(r.open, client, server)
		r.copying.Add(2)
		go r.forward(client, server)
		go r.forward(server, client)
	}
	r.waiting = nil
}

func (r *relay) forward(from, to net.Conn) {
	defer r.copying.Done()
	io.Copy(to, from)
	to.Close()
}
