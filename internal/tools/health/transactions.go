package health

import (
	"fmt"
	"slices"

	"kstorage/features"
	"kstorage/internal/base/shell"
)

// At transaction.version=2, a broker stores a field for each transactional id that the records of level 0 cannot hold.
// Kafka lowers the level all the same, and then fails each transaction with such an id. Level 1 keeps the field.
const (
	transactionFeature = "transaction.version"
	levelZeroHarm      = "a transactional id that was last used at level 2 fails at level 0"
	levelTwoWarning    = "transaction.version=2 can be undone only down to level 1: " + levelZeroHarm
)

// closesLevelZero reports whether l raises transaction.version from 0 to a level that cannot safely return to 0.
func (v *View) closesLevelZero(l features.Level) bool {
	return l.Name == transactionFeature && l.Level >= 2 && v.Level(l.Name).Level == 0
}

// DowngradeWarnings returns what an operator must know about a downgrade from the present to the wanted levels. A
// cluster at transaction.version=1 gets the warning too, because it may have been at level 2.
func DowngradeWarnings(cluster shell.Target, present, wanted []features.Level) []string {
	from := LevelOf(present, transactionFeature)
	off := features.Level{Name: transactionFeature}
	if from == off || !slices.Contains(wanted, off) {
		return nil
	}
	return []string{fmt.Sprintf("%v can stop transactional producers: %s. Level 1 is safe. "+
		"To repair such ids, raise the level again, and then restart the brokers one at a time. To raise it, run: %v",
		off, levelZeroHarm, cluster.Kfeatures("upgrade", "--feature", from.String()))}
}
