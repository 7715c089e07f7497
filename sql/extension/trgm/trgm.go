// Package trgm is the extension pg_trgm. It measures the similarity of texts, and its indexes speed up LIKE and the search for
// similar texts. Package trigram has the algorithms.
package trgm

import (
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/extension"
	"github.com/spanlite/spanlite/sql/search/inverted"
	"github.com/spanlite/spanlite/sql/settings"
)

// Extension describes pg_trgm.
var Extension = &extension.Extension{
	Name: "pg_trgm", Version: "1.6", Comment: "text similarity measurement and index searching based on trigrams",
	Functions: functions,
	Operators: operators,
	Classes:   []*inverted.Class{class(catalog.MethodGIN, "gin_trgm_ops"), class(catalog.MethodGiST, "gist_trgm_ops", inverted.SignatureLength)},
	Settings:  []settings.Variable{similarityThreshold, wordThreshold, strictWordThreshold},
}

// The settings for the lowest similarity that an operator accepts.
var (
	similarityThreshold = thresholdSetting("similarity_threshold", "0.3", "%")
	wordThreshold       = thresholdSetting("word_similarity_threshold", "0.6", "<%")
	strictWordThreshold = thresholdSetting("strict_word_similarity_threshold", "0.5", "<<%")
)

func thresholdSetting(name, boot, operator string) settings.Variable {
	return settings.Variable{Name: "pg_trgm." + name, Kind: settings.Real, Context: settings.User, Boot: boot, Max: 1,
		Desc: "Sets the threshold used by the " + operator + " operator."}
}
