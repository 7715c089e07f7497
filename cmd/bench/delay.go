package main

import (
	"bytes"
	"net"
	"sync"
	"time"

	"golang.org/x/sys/unix"
)

// distant returns the address at which the other servers of the system reach addr. If the system has a round trip, this is a relay
// that delays each direction by half of it. Unlike a delay in the kernel, it needs no privileges and spares the clients.
func (s *system) distant(addr string) (string, error) {
	if s.roundTrip == 0 {
		return addr, nil
	}
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return "", err
	}
	s.relays = append(s.relays, l)
	go func() {
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			go relay(conn, addr, s.roundTrip/2)
		}
	}()
	return l.Addr().String(), nil
}

// relay connects a client with addr until one of them closes its connection.
func relay(client net.Conn, addr string, delay time.Duration) {
	defer client.Close()
	server, err := net.Dial("tcp", addr)
	if err != nil {
		return
	}
	var wg sync.WaitGroup
	wg.Go(func() { copyLater(client, server, delay) })
	copyLater(server, client, delay)
	wg.Wait()
}

// copyLater writes all bytes from src to dst after a delay, and then closes dst. It reads on meanwhile, so delays do not add up.
func copyLater(dst, src net.Conn, delay time.Duration) {
	defer dst.Close()
	type packet struct {
		data []byte
		due  time.Time
	}
	packets := make(chan packet, 256)
	go func() {
		defer close(packets)
		for buf := make([]byte, 64<<10); ; {
			n, err := src.Read(buf)
			if err != nil {
				return
			}
			packets <- packet{bytes.Clone(buf[:n]), time.Now().Add(delay)}
		}
	}()
	for p := range packets {
		// time.Sleep would round up to a millisecond in an idle process.
		for wait := time.Until(p.due); wait > 0; wait = time.Until(p.due) {
			timeout := unix.NsecToTimeval(wait.Nanoseconds())
			_, _ = unix.Select(0, nil, nil, nil, &timeout)
		}
		_, _ = dst.Write(p.data) // if dst is broken, the other direction closes src
	}
}
