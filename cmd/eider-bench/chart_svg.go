package main

import (
	"fmt"
	"html"
	"image/color"
	"os"
	"regexp"
	"strings"

	"gonum.org/v1/plot"
	"gonum.org/v1/plot/font"
	"gonum.org/v1/plot/vg"
	"gonum.org/v1/plot/vg/draw"
	"gonum.org/v1/plot/vg/vgsvg"
)

const chartTitle = "Eider's cost divided by that of other servers"

// Sizes in points.
const (
	chartWidth     vg.Length = 540
	chartMargin    vg.Length = 12
	labelsWidth    vg.Length = 185
	ratiosWidth    vg.Length = 100
	captionsHeight vg.Length = 90 // of the title, the axis and the notes
	barPitch       vg.Length = 13
	barThickness   vg.Length = 9
	groupPadding   vg.Length = 4
)

// The image has a white background of its own, so the colors do not depend on the page. Blue and
// orange also differ for readers with a color vision deficiency.
var (
	inkColor   = color.Gray{Y: 0x20}
	mutedColor = color.Gray{Y: 0x58}
	gridColor  = color.Gray{Y: 0xdc}
	tieColor   = color.Gray{Y: 0x90}
	winColor   = color.RGBA{R: 0x3d, G: 0x93, B: 0xd6, A: 0xff}
	lossColor  = color.RGBA{R: 0xe0, G: 0x74, B: 0x1e, A: 0xff}
)

func textStyle(size vg.Length, ink color.Color) draw.TextStyle {
	return draw.TextStyle{
		Font:    font.Font{Typeface: "Liberation", Variant: "Sans", Size: size},
		Color:   ink,
		YAlign:  draw.YCenter,
		Handler: plot.DefaultTextHandler,
	}
}

// writeSVG draws the chart into a file.
func (c chart) writeSVG(path string) error {
	height := captionsHeight + 2*chartMargin
	for _, group := range c.groups {
		height += group.height()
	}

	image := vgsvg.New(chartWidth, height)
	canvas := draw.New(image)
	canvas.SetColor(color.White)
	canvas.Fill(canvas.Path())

	const titleHeight, notesHeight = 38, 2*barPitch + groupPadding
	canvas = draw.Crop(canvas, chartMargin, -chartMargin, chartMargin, -chartMargin)
	c.newPlot().Draw(draw.Crop(canvas, labelsWidth, -ratiosWidth, notesHeight, -titleHeight))

	const subtitle = "To the left of 1, in blue, Eider needs less. To the right, in orange, it needs more."
	const legend = "Bars show the median of the rounds, and lines their range. A bar is gray if its range includes 1."
	canvas.FillText(textStyle(14, inkColor), vg.Point{X: chartMargin, Y: canvas.Max.Y - groupPadding}, chartTitle)
	canvas.FillText(textStyle(10, inkColor), vg.Point{X: chartMargin, Y: canvas.Max.Y - titleHeight + barPitch}, subtitle)
	canvas.FillText(textStyle(9, mutedColor), vg.Point{X: chartMargin, Y: canvas.Min.Y + barPitch}, legend)
	canvas.FillText(textStyle(9, mutedColor), canvas.Min, c.caption)

	var text strings.Builder
	if _, err := image.WriteTo(&text); err != nil {
		return err
	}
	return os.WriteFile(path, []byte(withTextAlternative(withoutInlineStyles(text.String()), c.description())), 0o644)
}

// newPlot returns the bars on a logarithmic axis, on which a win and a loss by the same factor have
// the same length.
func (c chart) newPlot() *plot.Plot {
	lowest := 0.5
	highest := 2.0
	for _, group := range c.groups {
		for _, b := range group.bars {
			lowest = min(lowest, b.ratio.lowest)
			highest = max(highest, b.ratio.highest)
		}
	}

	// The library omits the ticks outside the axis.
	ticks := plot.ConstantTicks{{Value: 1, Label: "1"}}
	for _, factor := range []float64{2, 5, 20, 100} {
		label := fmt.Sprint(factor)
		ticks = append(ticks, plot.Tick{Value: factor, Label: label}, plot.Tick{Value: 1 / factor, Label: "1/" + label})
	}

	p := plot.New()
	p.Add(c)
	p.HideY()

	p.X.Scale = plot.LogScale{}
	p.X.Min = lowest
	p.X.Max = highest
	p.X.Tick.Marker = ticks
	p.X.Tick.Label.Font = textStyle(9, inkColor).Font
	return p
}

// height leaves room for the bars, and for the two lines of the label.
func (g measuredGroup) height() vg.Length {
	return vg.Length(max(2, len(g.bars)))*barPitch + 2*groupPadding
}

// Plot implements plot.Plotter.
func (c chart) Plot(canvas draw.Canvas, p *plot.Plot) {
	xOf, _ := p.Transforms(&canvas)

	top := canvas.Max.Y
	for _, group := range c.groups {
		middle := top - group.height()/2
		canvas.StrokeLine2(draw.LineStyle{Color: gridColor, Width: 0.5}, chartMargin, top, chartWidth-chartMargin, top)
		canvas.FillText(textStyle(10.5, inkColor), vg.Point{X: chartMargin, Y: middle + barPitch/2}, group.title)
		canvas.FillText(textStyle(9, mutedColor), vg.Point{X: chartMargin, Y: middle - barPitch/2}, group.quantity)

		y := middle + vg.Length(len(group.bars)-1)*barPitch/2
		for _, b := range group.bars {
			b.draw(canvas, xOf, y)
			y -= barPitch
		}
		top -= group.height()
	}

	canvas.StrokeLine2(draw.LineStyle{Color: inkColor, Width: 0.75}, xOf(1), canvas.Min.Y, xOf(1), canvas.Max.Y)
}

// draw draws the bar from the ratio 1. Labels have a column of their own, since their width depends on
// the fonts of the reader.
func (b bar) draw(canvas draw.Canvas, xOf func(ratio float64) vg.Length, y vg.Length) {
	canvas.StrokeLine2(draw.LineStyle{Color: b.color(), Width: barThickness}, xOf(1), y, xOf(b.ratio.median), y)
	canvas.StrokeLine2(draw.LineStyle{Color: inkColor, Width: 1}, xOf(b.ratio.lowest), y, xOf(b.ratio.highest), y)

	label := formatDigits(b.ratio.median, 2) + " × " + peerTitles[b.peer]
	canvas.FillText(textStyle(9.5, inkColor), vg.Point{X: canvas.Max.X + chartMargin, Y: y}, label)
}

func (b bar) color() color.Color {
	switch {
	case b.ratio.highest < 1:
		return winColor
	case b.ratio.lowest > 1:
		return lossColor
	}
	return tieColor
}

var (
	styleRegexp = regexp.MustCompile(`style="([^"]*)"`)
	rootRegexp  = regexp.MustCompile(`<svg[^>]*>`)
)

// withoutInlineStyles turns styles into presentation attributes, since the Content-Security-Policy of
// the served manual forbids inline styles.
func withoutInlineStyles(svg string) string {
	return styleRegexp.ReplaceAllStringFunc(svg, func(style string) string {
		var attributes []string
		for declaration := range strings.SplitSeq(styleRegexp.FindStringSubmatch(style)[1], ";") {
			name, value, _ := strings.Cut(declaration, ":")
			if name == "font-family" {
				value += ", Arial, sans-serif" // Arial has the same widths
			}
			if value != "normal" && name != "font-variant" {
				attributes = append(attributes, fmt.Sprintf("%s=%q", name, value))
			}
		}
		return strings.Join(attributes, " ")
	})
}

func withTextAlternative(svg, description string) string {
	return rootRegexp.ReplaceAllStringFunc(svg, func(root string) string {
		return fmt.Sprintf("%s role=\"img\">\n<title>%s</title>\n<desc>%s</desc>",
			strings.TrimSuffix(root, ">"), html.EscapeString(chartTitle), html.EscapeString(description))
	})
}
