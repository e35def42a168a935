package metadata

import (
	"github.com/tidwall/btree"

	"kstorage/internal/kraft/record"
)

// tables are the B-trees of an Image.
type tables struct {
	levels      btree.Map[string, int16] // by feature; a feature at level 0 has no entry
	brokers     btree.Map[int32, *Broker]
	controllers btree.Map[int32, *Controller] // with tombstones

	topics  topics
	configs btree.Map[string, btree.Map[string, string]] // by configKey, then by name; an inner map is never changed
	acls    btree.Map[string, *ACL]                      // by key and id
	aclKeys btree.Map[string, string]                    // the keys of acls, by id

	quotas      btree.Map[string, *record.ClientQuota]         // by quotaKey
	credentials btree.Map[string, *record.UserScramCredential] // by credentialKey
	tokens      btree.Map[string, *record.DelegationToken]     // by id
}

// smallDegree gives small nodes to the trees with an entry for each topic, because each request copies the nodes on the
// path to its topic.
const smallDegree = 8

func newTables() *tables {
	return &tables{topics: newTopics(), configs: *btree.NewMap[string, btree.Map[string, string]](smallDegree)}
}

// tablesOf returns the tables of an image.
//
// Go compiles all methods of a generic type again in each package that can see the type, which for these trees takes
// seconds. So no field or method of Image names them, and the short functions that use them are go:noinline. An
// interface with methods would hide them too, but each callback would then escape to the heap. TestTreesAreCompiledOnce
// in internal/testing/repo finds a package that sees them.
func tablesOf(i *Image) *tables { return i.tables.(*tables) }

// copyTo makes c a copy of t. The two share all nodes that neither of them changes.
func (t *tables) copyTo(c *tables) {
	c.levels, c.brokers, c.controllers = *t.levels.Copy(), *t.brokers.Copy(), *t.controllers.Copy()
	c.topics, c.configs = t.topics.clone(), *t.configs.Copy()
	c.acls, c.aclKeys = *t.acls.Copy(), *t.aclKeys.Copy()
	c.quotas, c.credentials, c.tokens = *t.quotas.Copy(), *t.credentials.Copy(), *t.tokens.Copy()
}
