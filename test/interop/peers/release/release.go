// Package release lets one linked collector stand for many releases. The tests append a line to a copy of the binary:
//
//	#release {"version":"0.165.0","without":["batch"],"exitsAfter":"20s"}
package release

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"log"
	"os"
	"slices"
	"strings"
	"time"
)

const (
	marker    = "\n#release "
	tailBytes = 1024
)

// Release is what this copy of the binary claims to be.
type Release struct {
	Version string
	// Without names the component types that this release lacks.
	Without []string
	// ExitsAfter makes a release that starts, is healthy, and then exits with code 7.
	ExitsAfter string
}

// Start reads the appended line and, for a release that crashes, sets its timer. Without the line it exits.
func Start() Release {
	own, err := read()
	if err != nil {
		log.Fatalf("cannot read which release this is: %v", err)
	}
	if own.ExitsAfter != "" && isRunningPipelines() {
		lifetime, err := time.ParseDuration(own.ExitsAfter)
		if err != nil {
			log.Fatal(err)
		}
		time.AfterFunc(lifetime, func() { os.Exit(7) })
	}
	return own
}

// Has reports whether the release contains a component type.
func (r Release) Has(componentType string) bool {
	return !slices.Contains(r.Without, componentType)
}

// isRunningPipelines is false for subcommands and --version, which must work in every release.
func isRunningPipelines() bool {
	return len(os.Args) > 1 && strings.HasPrefix(os.Args[1], "--") && os.Args[1] != "--version"
}

func read() (own Release, err error) {
	path, err := os.Executable()
	if err != nil {
		return own, err
	}
	file, err := os.Open(path)
	if err != nil {
		return own, err
	}
	defer file.Close()
	if _, err = file.Seek(-tailBytes, io.SeekEnd); err != nil {
		return own, err
	}
	tail, err := io.ReadAll(file)
	if err != nil {
		return own, err
	}
	_, line, found := bytes.Cut(tail, []byte(marker))
	if !found {
		return own, errors.New("the binary does not end with a #release line")
	}
	err = json.Unmarshal(line, &own)
	return own, err
}
