package main

import (
	"bufio"
	"bytes"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

// cpuOfEach returns the processor time that each server and its children have used. It needs Linux, and returns zeros elsewhere.
func (s *system) cpuOfEach() (times []time.Duration) {
	for _, p := range s.processes {
		times = append(times, familyCPU(p.Process.Pid))
	}
	return times
}

// cpu returns the sum of cpuOfEach.
func (s *system) cpu() (total time.Duration) {
	for _, t := range s.cpuOfEach() {
		total += t
	}
	return total
}

// familyCPU returns the processor time of a process and its children, including those that have exited.
func familyCPU(pid int) time.Duration {
	for {
		_, exited, ok := readStat(pid)
		if !ok {
			return 0
		}
		total := exited + processCPU(pid)
		entries, _ := os.ReadDir("/proc")
		for _, entry := range entries {
			if other, err := strconv.Atoi(entry.Name()); err == nil {
				if parent, _, _ := readStat(other); parent == pid {
					total += processCPU(other)
				}
			}
		}
		// A child that has exited meanwhile may be missing from the total.
		if _, again, _ := readStat(pid); again == exited {
			return total
		}
	}
}

// processCPU returns the processor time of all threads of a process. Its clock counts nanoseconds, while /proc counts in steps of
// 10 ms. The number of the clock is the one that clock_getcpuclockid(3) returns.
func processCPU(pid int) time.Duration {
	var t unix.Timespec
	if unix.ClockGettime(int32(^pid<<3|2), &t) != nil {
		return 0 // the process has exited
	}
	return time.Duration(t.Nano())
}

// readStat returns the parent of a process, and the processor time of its children that have exited. See proc_pid_stat(5).
func readStat(pid int) (parent int, exited time.Duration, ok bool) {
	stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	fields := strings.Fields(string(stat[bytes.LastIndexByte(stat, ')')+1:]))
	if err != nil || len(fields) < 15 {
		return 0, 0, false
	}
	parent, _ = strconv.Atoi(fields[1])
	user, _ := strconv.Atoi(fields[13])
	kernel, _ := strconv.Atoi(fields[14])
	return parent, time.Duration(user+kernel) * 10 * time.Millisecond, true
}

// awaitIdle waits until the background work of the system has ended, so that it does not slow down the next turn. It gives up after
// five seconds.
func (s *system) awaitIdle(ctx context.Context) {
	const interval = 100 * time.Millisecond
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	for before := s.cpu(); pause(ctx, interval); {
		after := s.cpu()
		if after-before < interval/10 {
			return
		}
		before = after
	}
}

// profile is a request for the CPU profile of a node. The request names a long time, and save ends it early.
type profile struct{ conn *net.TCPConn }

func startProfile(ctx context.Context, httpAddr string) (profile, error) {
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", httpAddr)
	if err != nil {
		return profile{}, err
	}
	if _, err := io.WriteString(conn, "GET /debug/pprof/profile?seconds=86400 HTTP/1.0\r\nHost: "+httpAddr+"\r\n\r\n"); err != nil {
		conn.Close()
		return profile{}, err
	}
	pause(ctx, 50*time.Millisecond) // the node does not report when the profile has begun
	return profile{conn.(*net.TCPConn)}, nil
}

// save ends the profile and writes it to a file. When the client closes its half of the connection, net/http cancels the request,
// and the handler sends the samples that it has.
func (p profile) save(path string) error {
	if err := p.conn.SetDeadline(time.Now().Add(time.Minute)); err != nil {
		return err
	}
	if err := p.conn.CloseWrite(); err != nil {
		return err
	}
	response, err := http.ReadResponse(bufio.NewReader(p.conn), nil)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	if err != nil {
		return err
	}
	if response.StatusCode != http.StatusOK {
		return fmt.Errorf("%s: %s", response.Status, body)
	}
	return os.WriteFile(path, body, 0o644)
}
