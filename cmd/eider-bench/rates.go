package main

import (
	"fmt"
	"io"
	"slices"
	"strconv"
	"text/tabwriter"
	"time"
)

// ratesWorkload measures the servers below saturation, with queries that arrive at random.
var ratesWorkload = workload{"rates", "100k", []share{{positive, 100}}, "udp", false}

// arrivalRates are the rates of ratesWorkload in queries per second.
var arrivalRates = []int{2_000, 20_000, 60_000, saturation}

const (
	// saturation is the rate that means "as fast as the server answers". A turn then has saturationTurn queries.
	saturation, saturationTurn = 0, 40_000
	// turnTime is the duration of a server's turn. It is short, since the speed of a host changes within seconds.
	turnTime = 250 * time.Millisecond
	// warmUpTime precedes the turns at each rate, since Eider tunes its threads only after it has noticed the queries.
	warmUpTime = 2 * time.Second
)

// rateResult holds the measurements of one server at one rate.
type rateResult struct {
	Rate   int    `json:"rate"` // 0 is saturation
	Server string `json:"server"`

	CPU  float64 `json:"cpu_us_per_query"` // median of the turns, like the following values
	P50  float64 `json:"latency_p50_us"`
	P99  float64 `json:"latency_p99_us"`
	Late float64 `json:"sent_late_p50_us"` // a large value means that the client could not keep up the rate
	Lost int     `json:"lost"`             // in all turns

	// Eider's values divided by this server's; medians of the turns.
	CPURatio float64 `json:"eider_cpu_ratio"`
	P50Ratio float64 `json:"eider_p50_ratio"`

	cpu, p50, p99, late []float64
}

// runRates measures all servers in turn at each of arrivalRates.
func (q *querySession) runRates(d *dataset, running []*instance) error {
	list := generateQueries(d.count, ratesWorkload.mix, d.query)
	for _, in := range running {
		if in.name == "echo" {
			continue
		}
		if wrong, first, err := q.checkSample(in, &ratesWorkload, list); err != nil {
			return err
		} else if wrong > 0 {
			return fmt.Errorf("%s: %d wrong responses: %w", in.name, wrong, first)
		}
	}
	for _, rate := range arrivalRates {
		if rate == saturation { // the probe needs queries of one size
			size := len(list[0].name)
			list = slices.DeleteFunc(list, func(q query) bool { return len(q.name) != size })
		}
		if err := q.runRate(rate, running, list); err != nil {
			return err
		}
		q.progress("%-14s %s", ratesWorkload.name, formatRate(rate))
	}
	return nil
}

// runRate gives each server turns at one rate, for -rounds times -each in total.
func (q *querySession) runRate(rate int, running []*instance, list []query) error {
	for start := time.Now(); time.Since(start) < warmUpTime; {
		for _, in := range running {
			if _, err := q.takeTurn(in, list, rate, 0); err != nil {
				return err
			}
		}
	}

	results := map[string]*rateResult{}
	for _, in := range running {
		results[in.name] = &rateResult{Rate: rate, Server: in.name}
	}

	for turn := range q.rounds * int(q.each/turnTime) {
		for _, in := range inTurn(running, turn) {
			p, err := q.takeTurn(in, list, rate, turn+1)
			if err != nil {
				return fmt.Errorf("%s: %w", in.name, err)
			}

			r := results[in.name]
			r.cpu = append(r.cpu, float64(p.serverTime.Nanoseconds())/1000/float64(max(1, len(p.latency)+p.dropped)))
			r.p50 = append(r.p50, percentile(p.latency, 0.5))
			r.p99 = append(r.p99, percentile(p.latency, 0.99))
			r.late = append(r.late, percentile(p.late, 0.5))
			r.Lost += p.lost
		}
	}

	for _, in := range running {
		r := results[in.name]
		r.CPU = median(r.cpu)
		r.P50 = median(r.p50)
		r.P99 = median(r.p99)
		r.Late = median(r.late)
		if eider := results["eider"]; eider != nil {
			r.CPURatio = median(quotients(eider.cpu, r.cpu))
			r.P50Ratio = median(quotients(eider.p50, r.p50))
		}
		q.Rates = append(q.Rates, *r)
	}
	return nil
}

// takeTurn sends queries with random arrivals, from a probe that has loadCore to itself. Each turn
// continues in list, so that the names are not in the processor's cache.
func (q *querySession) takeTurn(in *instance, list []query, rate, turn int) (pacedResult, error) {
	run := probeRun{port: in.port, rate: rate, arrivals: randomArrivals, pids: in.pids}
	if q.pinned {
		run.within = []string{"taskset", "-c", loadCore}
	}
	count := int(float64(rate) * turnTime.Seconds())
	if rate == saturation {
		run.arrivals = saturatingArrivals
		count = saturationTurn
	}
	at := turn * count % len(list)
	return run.send(slices.Concat(list[at:], list[:at]), false, count)
}

// inTurn returns the order of the servers in a round. Every other round is reversed, so that a
// server does not always follow the same one.
func inTurn(servers []*instance, round int) []*instance {
	servers = slices.Clone(servers)
	if round%2 == 1 {
		slices.Reverse(servers)
	}
	return servers
}

func (q *querySession) printRates(out io.Writer) {
	w := tabwriter.NewWriter(out, 0, 0, 2, ' ', tabwriter.AlignRight)
	fmt.Fprintln(w, "queries/s\tserver\tus/query\teider/it\tp50 us\teider/it\tp99 us\tlost\tsent late p50 us\t")
	for i := range q.Rates {
		r := &q.Rates[i]
		cpuRatio := ""
		p50Ratio := ""
		if r.CPURatio > 0 && r.Server != "eider" {
			cpuRatio = fmt.Sprintf("%.2f", r.CPURatio)
			p50Ratio = fmt.Sprintf("%.2f", r.P50Ratio)
		}
		if r.Rate == saturation { // latencies would only show the length of the queue
			fmt.Fprintf(w, "%s\t%s\t%.2f\t%s\t\t\t\t%d\t\t\n", formatRate(r.Rate), r.Server, r.CPU, cpuRatio, r.Lost)
			continue
		}
		fmt.Fprintf(w, "%s\t%s\t%.2f\t%s\t%.1f\t%s\t%.0f\t%d\t%.1f\t\n",
			formatRate(r.Rate), r.Server, r.CPU, cpuRatio, r.P50, p50Ratio, r.P99, r.Lost, r.Late)
	}
	_ = w.Flush()
}

func formatRate(rate int) string {
	if rate == saturation {
		return "saturation"
	}
	return strconv.Itoa(rate)
}
