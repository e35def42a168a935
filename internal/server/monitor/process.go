package monitor

import (
	"fmt"
	"os"
	"runtime"
	"syscall"
	"time"
)

// Process has values that the operating system and Go's runtime report about this process. -1: unknown.
type Process struct {
	CPUSeconds    float64
	ResidentBytes float64
	VirtualBytes  float64
	OpenFiles     float64
	MaxFiles      float64

	GoVersion    string
	Goroutines   float64
	HeapBytes    float64
	RuntimeBytes float64
	Collections  float64
}

func readProcess() Process {
	p := Process{ResidentBytes: -1, VirtualBytes: -1, OpenFiles: -1, MaxFiles: -1, CPUSeconds: -1}
	var usage syscall.Rusage
	if syscall.Getrusage(syscall.RUSAGE_SELF, &usage) == nil {
		p.CPUSeconds = time.Duration(usage.Utime.Nano() + usage.Stime.Nano()).Seconds()
	}
	var limit syscall.Rlimit
	if syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit) == nil {
		p.MaxFiles = float64(limit.Cur)
	}
	if text, err := os.ReadFile("/proc/self/statm"); err == nil {
		if _, err := fmt.Sscan(string(text), &p.VirtualBytes, &p.ResidentBytes); err == nil {
			page := float64(os.Getpagesize())
			p.VirtualBytes, p.ResidentBytes = p.VirtualBytes*page, p.ResidentBytes*page
		}
	}
	if files, err := os.ReadDir("/proc/self/fd"); err == nil {
		p.OpenFiles = float64(len(files) - 1) // without the directory itself
	}
	// This stops all goroutines, but only for microseconds.
	var memory runtime.MemStats
	runtime.ReadMemStats(&memory)
	p.GoVersion, p.Goroutines = runtime.Version(), float64(runtime.NumGoroutine())
	p.HeapBytes, p.RuntimeBytes, p.Collections = float64(memory.HeapAlloc), float64(memory.Sys), float64(memory.NumGC)
	return p
}
