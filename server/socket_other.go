//go:build !linux || race

package server

import "net"

func newSocket(c *net.TCPConn, _ *turns) tcpConn { return c }
