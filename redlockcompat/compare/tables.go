package compare

import (
	"fmt"
	"slices"
)

// table is a section of the report with one row for each system. Markdown and HTML show the same text.
type table struct {
	Title, Note string
	Columns     []string
	Rows        [][]string // the system, then a cell for each column
}

// tables returns the sections about races and kills, if those ran.
func (r *Report) tables() []table {
	var out []table
	if len(r.Races) > 0 {
		out = append(out, r.raceTable())
	}
	if len(r.Kills) > 0 {
		out = append(out, r.killTable())
	}
	return out
}

func (r *Report) raceTable() table {
	t := table{Title: "Races without a winner", Note: fmt.Sprintf("%d clients ask once for the same free name at the same time, each "+
		"its masters concurrently. If the votes split so that none has a majority, a job that one of them should run is skipped.", r.Races[0].Clients)}
	for _, b := range ballots {
		t.Columns = append(t.Columns, b.command)
	}
	for _, system := range r.Systems {
		if !slices.ContainsFunc(r.Races, func(run *RaceRun) bool { return run.System == system }) {
			continue
		}
		row := []string{system}
		for _, command := range t.Columns {
			row = append(row, r.raceCell(system, command))
		}
		t.Rows = append(t.Rows, row)
	}
	return t
}

func (r *Report) raceCell(system, command string) string {
	var sum RaceRun
	for _, run := range r.Races {
		if run.System == system && run.Command == command {
			sum.Races += run.Races
			sum.NoWinner += run.NoWinner
			sum.Errors += run.Errors
		}
	}
	if sum.Races == 0 {
		return "not run"
	}
	cell := fmt.Sprintf("%.1f %% (%d of %d)", 100*float64(sum.NoWinner)/float64(sum.Races), sum.NoWinner, sum.Races)
	if sum.Errors > 0 {
		cell += fmt.Sprintf(", failed requests: %d", sum.Errors)
	}
	return cell
}

func (r *Report) killTable() table {
	t := table{
		Title: "Failed calls at a kill",
		Note: fmt.Sprintf("Workers acquire, extend and release free names while one master (of Redfence, the leader) is killed with kill -9. "+
			"Each master has %.0f ms to reply, and a call is not retried.", r.Kills[0].Timeout),
		Columns: []string{"kills with a failed call", "failed acquires", "failed extends", "longest call"},
	}
	for _, system := range r.Systems {
		var sum KillRun
		kills, noticed := 0, 0
		for _, run := range r.Kills {
			if run.System != system {
				continue
			}
			kills++
			if run.FailedAcquires+run.FailedExtends > 0 {
				noticed++
			}
			sum.Acquires += run.Acquires
			sum.FailedAcquires += run.FailedAcquires
			sum.Extends += run.Extends
			sum.FailedExtends += run.FailedExtends
			sum.Longest = max(sum.Longest, run.Longest)
		}
		if kills > 0 {
			t.Rows = append(t.Rows, []string{
				system, partOf(noticed, kills), partOf(sum.FailedAcquires, sum.Acquires), partOf(sum.FailedExtends, sum.Extends),
				fmt.Sprintf("%.0f ms", sum.Longest),
			})
		}
	}
	return t
}

func partOf(part, all int) string { return fmt.Sprintf("%d of %d", part, all) }
