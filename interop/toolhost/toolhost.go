// Package toolhost speaks the protocol of java/InteropHost.java, which runs many of Kafka's tools in one JVM.
package toolhost

import (
	"encoding/binary"
	"fmt"
	"io"
)

const maxTextBytes = 64 << 20

// Result is the outcome of a tool.
type Result struct {
	Exit           int
	Stdout, Stderr string
}

// Run runs the main method of a class in the JVM that has this standard input and output.
func Run(stdin io.Writer, stdout io.Reader, class string, args ...string) (Result, error) {
	request := binary.BigEndian.AppendUint32(nil, uint32(1+len(args)))
	for _, s := range append([]string{class}, args...) {
		request = binary.BigEndian.AppendUint32(request, uint32(len(s)))
		request = append(request, s...)
	}
	if _, err := stdin.Write(request); err != nil {
		return Result{}, err
	}
	var exit int32
	if err := binary.Read(stdout, binary.BigEndian, &exit); err != nil {
		return Result{}, err
	}
	output, err := readText(stdout)
	if err != nil {
		return Result{}, err
	}
	errorOutput, err := readText(stdout)
	return Result{int(exit), output, errorOutput}, err
}

func readText(r io.Reader) (string, error) {
	var size uint32
	if err := binary.Read(r, binary.BigEndian, &size); err != nil {
		return "", err
	}
	if size > maxTextBytes {
		return "", fmt.Errorf("the tool printed %d bytes", size)
	}
	text := make([]byte, size)
	_, err := io.ReadFull(r, text)
	return string(text), err
}
