package storage

import (
	"log"
	"os"
	"testing"
)

func TestImportLeavesTheStandardLogger(t *testing.T) {
	if _, isFile := log.Writer().(*os.File); !isFile || log.Flags() != log.LstdFlags {
		t.Errorf("writer %T, flags %d", log.Writer(), log.Flags())
	}
}
