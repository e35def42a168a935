package node

import (
	"errors"
	"log/slog"
	"slices"

	"kstorage/internal/base/problem"
	"kstorage/internal/config"
)

// fileStores decides which settings a store has below its dynamic ones, and so after their deletion.
//
// Unlike Kafka, which always returns to the settings of its start. An operator who has changed the CA by dynamic
// settings also writes them into the file, and may then delete them. The node would trust the withdrawn CA again, and
// the voters that have restarted meanwhile would refuse its old key.
//
// But a deletion is also the repair for a wrong dynamic store, so the node cannot simply keep the store. Nor can it
// simply follow the file, which may be half written, or edited for a later restart. So it takes from the file only
// settings that the store has had since the start.
type fileStores struct {
	start *config.Config
	log   *slog.Logger
	had   map[config.StoreID]bool
	// taken has the settings from the file that differ from those of the start. They may be wrong too, so their stores
	// follow the file by the same rule.
	taken map[config.Store]config.StoreSettings
}

func newFileStores(start *config.Config, log *slog.Logger) *fileStores {
	return &fileStores{
		start: start, log: log, had: map[config.StoreID]bool{}, taken: map[config.Store]config.StoreSettings{},
	}
}

// remember notes the settings that the stores have together with their dynamic ones.
func (f *fileStores) remember(current *config.Config) {
	for _, store := range f.start.Stores() {
		f.had[current.SettingsOf(store).ID] = true
	}
}

// followsFile reports whether update must be repeated, even if the dynamic settings stay as they are.
func (f *fileStores) followsFile() bool { return len(f.taken) > 0 }

// update reads the file again for the stores that follow it, and for those that lose a dynamic setting.
func (f *fileStores) update(before, after map[string]string) {
	concerned := slices.DeleteFunc(f.start.Stores(), func(store config.Store) bool {
		_, follows := f.taken[store]
		return !follows && !store.LosesSetting(before, after)
	})
	if len(concerned) == 0 {
		return
	}
	inFile, readErr := f.start.RereadStores()
	for _, store := range concerned {
		err := readErr
		if err == nil {
			err = f.take(store, inFile[store])
		}
		if err != nil && store.LosesSetting(before, after) {
			f.log.Warn("A dynamic setting of a store was deleted, but the node cannot use the settings that its "+
				"configuration file now has for that key store or trust store. It falls back to those that it read from the "+
				"file earlier. If they are outdated, set the store dynamically again",
				"store", store.String(), "reason", problem.All(err)[0].Error())
		}
	}
}

var errNewSettings = errors.New(
	"the settings in the file differ from all that this store has had since the node started")

// take gives a store the settings of the file, or returns why it keeps its present ones.
func (f *fileStores) take(store config.Store, inFile config.StoreSettings) error {
	switch {
	case inFile.ID == f.start.SettingsOf(store).ID:
		delete(f.taken, store)
		return nil
	case !f.had[inFile.ID]:
		return errNewSettings
	case inFile.ID != f.taken[store].ID:
		f.log.Info("The configuration file now has the settings of a dynamic store, so the node takes them from there",
			"store", store.String())
	}
	f.taken[store] = inFile
	return nil
}

// config returns the configuration of the start, with the stores that were taken from the file since.
func (f *fileStores) config() *config.Config {
	c := f.start
	for _, store := range f.start.Stores() {
		if settings, isTaken := f.taken[store]; isTaken {
			c = c.WithStore(settings)
		}
	}
	return c
}
