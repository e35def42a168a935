package main

import (
	"bytes"
	"encoding/json"
	"io"
	"os"
	"path/filepath"
	"strconv"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/layout"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
	"github.com/google/go-containerregistry/pkg/v1/types"

	"kstorage/release/licences"
)

const (
	imageName = "kstorage:latest"
	imageUser = 1000 // as in the image apache/kafka, so that both can use the same volume
)

// writeImage writes a container image as an OCI archive. It has only the programs, their licences and the public CAs.
func (r *release) writeImage(file string, p platform) error {
	var content bytes.Buffer
	t := newTree(&content, r.time)
	// Where the archive lacks a directory, Docker 20.10 creates one that only root can enter.
	for _, dir := range []string{
		"etc", "etc/ssl", "etc/ssl/certs", "usr", "usr/local", "usr/local/bin", "licenses", "var", "var/lib",
	} {
		t.addDir(dir, 0, 0o755)
	}
	t.add(filepath.Join(p.tree, "bin"), "usr/local/bin")
	for _, name := range licences.Files {
		t.add(filepath.Join(p.tree, docs, name), "licenses/"+name)
	}
	t.addFile("etc/ssl/certs/ca-certificates.crt", rootCertificates())
	// For a volume, and for the built-in configuration. OpenShift runs an image as an arbitrary user in group 0.
	for _, dir := range []string{"var/lib/kafka", "data"} {
		t.addDir(dir, imageUser, 0o775)
	}
	t.addDir("tmp", 0, 0o1777)
	if err := t.close(); err != nil {
		return err
	}
	layer, err := tarball.LayerFromOpener(func() (io.ReadCloser, error) {
		return io.NopCloser(bytes.NewReader(content.Bytes())), nil
	}, tarball.WithMediaType(types.OCILayer))
	if err != nil {
		return err
	}
	created := v1.Time{Time: r.time}
	platform := v1.Platform{OS: p.os, Architecture: p.arch}
	owner := strconv.Itoa(imageUser)
	image, err := mutate.ConfigFile(mutate.MediaType(empty.Image, types.OCIManifestSchema1), &v1.ConfigFile{
		OS: platform.OS, Architecture: platform.Architecture, Created: created, RootFS: v1.RootFS{Type: "layers"},
		Config: v1.Config{
			User: owner + ":" + owner, Entrypoint: []string{"/usr/local/bin/kstorage"},
			Labels: map[string]string{"org.opencontainers.image.version": r.version},
		},
	})
	if err != nil {
		return err
	}
	image = mutate.ConfigMediaType(image, types.OCIConfigJSON)
	image, err = mutate.Append(image, mutate.Addendum{Layer: layer, History: v1.History{Created: created}})
	if err != nil {
		return err
	}
	index := mutate.AppendManifests(empty.Index, mutate.IndexAddendum{Add: image, Descriptor: v1.Descriptor{
		Platform: &platform,
		Annotations: map[string]string{
			"io.containerd.image.name":          "docker.io/library/" + imageName,
			"org.opencontainers.image.ref.name": "latest",
		},
	}})
	dir := filepath.Join(r.work, "image-"+p.arch)
	if _, err := layout.Write(dir, index); err != nil {
		return err
	}
	if err := writeDockerManifest(dir, image); err != nil {
		return err
	}
	f, err := os.Create(file)
	if err != nil {
		return err
	}
	defer f.Close()
	t = newTree(f, r.time)
	t.add(dir, "")
	if err := t.close(); err != nil {
		return err
	}
	return f.Close()
}

// writeDockerManifest adds the file that `docker load` needs in an OCI layout if Docker does not store its images in
// containerd.
func writeDockerManifest(dir string, image v1.Image) error {
	manifest, err := image.Manifest()
	if err != nil {
		return err
	}
	blob := func(d v1.Descriptor) string { return "blobs/" + d.Digest.Algorithm + "/" + d.Digest.Hex }
	text, err := json.Marshal(tarball.Manifest{{
		Config: blob(manifest.Config), RepoTags: []string{imageName}, Layers: []string{blob(manifest.Layers[0])},
	}})
	if err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(dir, "manifest.json"), text, 0o644)
}
