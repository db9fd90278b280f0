package main

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestRatioOfARound(t *testing.T) {
	tests := []struct {
		name              string
		eider, knot, want []float64
	}{
		{name: "turns are compared in pairs", eider: []float64{2, 4, 6}, knot: []float64{4, 40, 12}, want: []float64{0.5}},
		{name: "an even number of turns", eider: []float64{1, 2}, knot: []float64{1, 1}, want: []float64{1.5}},
		{name: "division by zero", eider: []float64{1}, knot: []float64{0}},
		{name: "without Eider", knot: []float64{1}},
	}

	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			var r round
			for server, turns := range map[string][]float64{"eider": tt.eider, "knot": tt.knot} {
				for _, value := range turns {
					r.record(server, "work", cpuSeconds, value)
				}
			}

			var list figures
			list.addRound(r.samples)

			require.Len(t, list, 1)
			assert.Equal(t, tt.want, list[0].Ratios["knot"])
		})
	}
}

func TestFigureShowsMedianAndRangeOfTheRounds(t *testing.T) {
	var list figures
	for _, eider := range []float64{30, 5, 8} {
		list.addRound([]sample{{figure: "work", server: "eider", value: eider}, {figure: "work", server: "knot", value: 10}})
	}

	assert.Equal(t, "8.00", list[0].format("eider"))
	assert.Equal(t, "10.0; 0.800 (0.50..3.00)", list[0].format("knot"))
	assert.Equal(t, "-", list[0].format("bind"))
}
