package config

import (
	"kstorage/internal/base/disk"
	"kstorage/internal/base/textfile"
	"kstorage/internal/config/javaprops"
)

// RereadStores reads the configuration again, and returns the settings that it now has for each of the Stores. It opens
// no pipe, because that could block, or take the data of another reader. If the file itself was a pipe, its first
// content counts.
//
// An invalid setting is no error, because the file may be that of a later release. But the valid settings must describe
// a node, as those of an empty file do not. Errors are *problem.Problem, joined.
func (c *Config) RereadStores() (map[Store]StoreSettings, error) {
	in, err := c.inputNow()
	if err != nil {
		return nil, err
	}
	lines, _, err := javaprops.ParseFile(in.Content)
	if err != nil {
		return nil, explainFile(in.name(), err)
	}
	l := newLoader(in, c.variable)
	l.read = readUnlessPipe
	if err := l.addInput(in, lines); err != nil {
		return nil, err
	}
	l.resolve()
	if _, err := l.finish(); err != nil && l.withoutInvalid(newLoader(in, c.variable)) == nil {
		return nil, err
	}
	// The loader still has a reference whose provider has failed. Without that line, an older one could take its place.
	stores := map[Store]StoreSettings{}
	for _, s := range c.Stores() {
		stores[s] = l.SettingsOf(s)
	}
	return stores, nil
}

// rereader returns a function that returns the input with the present content of its file.
func (in Input) rereader() func() (Input, error) {
	if in.File == "" || disk.RefuseSpecial(in.File) != nil {
		return func() (Input, error) { return in, nil }
	}
	return func() (Input, error) {
		now, err := ReadInput(in.File, readUnlessPipe)
		now.Variables, now.Overrides, now.Lenient = in.Variables, in.Overrides, in.Lenient
		return now, err
	}
}

func readUnlessPipe(path string) ([]byte, error) {
	if err := disk.RefuseSpecial(path); err != nil {
		return nil, err
	}
	return textfile.ReadRaw(path)
}
