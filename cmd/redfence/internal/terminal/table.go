package terminal

import (
	"bufio"
	"io"
	"slices"
	"strings"
)

const (
	gap = "  " // between two columns
	// alignMax is the width up to which a cell pads the others of its column. The row of a longer one is out of line, where nothing is cut.
	alignMax = 100
)

// Column describes a column of a Table.
type Column struct {
	Title string
	// Min is the number of characters that a cell keeps if the table is too wide for the terminal, 0 for all.
	Min int
	// Drop is the column's place among those that are left out if the terminal is still too narrow: 1 is left out first, 0 never.
	Drop int
	// Right aligns numbers.
	Right bool
}

// Table collects rows of printable texts, and writes them in columns. The zero value has no columns; set Columns first.
type Table struct {
	Columns []Column
	rows    [][]string
}

// Add adds a row with a cell for each column.
func (t *Table) Add(cells ...string) { t.rows = append(t.rows, cells) }

// Write writes the titles and the rows. If width isn't 0, no line is wider, unless the columns that are never left out don't fit.
func (t *Table) Write(w io.Writer, width int) error {
	columns, widths := t.fit(width)
	out := bufio.NewWriter(w)
	titles := make([]string, len(t.Columns))
	for i := range t.Columns {
		titles[i] = t.Columns[i].Title
	}
	t.writeRow(out, titles, columns, widths, width > 0)
	for _, row := range t.rows {
		t.writeRow(out, row, columns, widths, width > 0)
	}
	return out.Flush()
}

// fit returns the indices of the columns that are shown, and the width of each column.
func (t *Table) fit(width int) (columns, widths []int) {
	widths = make([]int, len(t.Columns))
	for i := range t.Columns {
		columns = append(columns, i)
		widths[i] = Width(t.Columns[i].Title)
		for _, row := range t.rows {
			if n := Width(row[i]); n <= alignMax || width > 0 {
				widths[i] = max(widths[i], n)
			}
		}
	}
	for width > 0 {
		excess := -len(gap) - width
		for _, i := range columns {
			excess += widths[i] + len(gap)
		}
		if excess <= 0 || t.shrink(columns, widths, excess) {
			break
		}
		least := -1
		for at, i := range columns {
			if drop := t.Columns[i].Drop; drop > 0 && (least < 0 || drop < t.Columns[columns[least]].Drop) {
				least = at
			}
		}
		if least < 0 {
			t.shrinkAll(columns, widths)
			break
		}
		columns = slices.Delete(columns, least, least+1)
	}
	return columns, widths
}

// shrink makes columns narrower by excess in total, the widest first. It returns false, and changes nothing, if they can't be.
func (t *Table) shrink(columns, widths []int, excess int) bool {
	room := 0
	for _, i := range columns {
		room += widths[i] - t.least(i, widths)
	}
	if room < excess {
		return false
	}
	for ; excess > 0; excess-- {
		widest := -1
		for _, i := range columns {
			if widths[i] > t.least(i, widths) && (widest < 0 || widths[i] > widths[widest]) {
				widest = i
			}
		}
		widths[widest]--
	}
	return true
}

// shrinkAll makes all columns as narrow as they can be.
func (t *Table) shrinkAll(columns, widths []int) {
	for _, i := range columns {
		widths[i] = t.least(i, widths)
	}
}

// least returns the width that a column keeps.
func (t *Table) least(i int, widths []int) int {
	if t.Columns[i].Min == 0 {
		return widths[i]
	}
	return min(widths[i], max(t.Columns[i].Min, Width(t.Columns[i].Title)))
}

func (t *Table) writeRow(out *bufio.Writer, row []string, columns, widths []int, cut bool) {
	line := ""
	for n, i := range columns {
		cell := row[i]
		if cut {
			cell = Cut(cell, widths[i])
		}
		if n > 0 {
			line += gap
		}
		pad := strings.Repeat(" ", max(0, widths[i]-Width(cell)))
		if t.Columns[i].Right {
			line += pad + cell
		} else {
			line += cell + pad
		}
	}
	// An error stays in the writer until Flush.
	_, _ = out.WriteString(strings.TrimRight(line, " ") + "\n")
}
