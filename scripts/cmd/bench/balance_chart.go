package main

import (
	"fmt"
	"html"
)

// balanceChart draws hb's time and the bound, relative to GNU parallel's, as bars in SVG.
func balanceChart(rows []balanceRow) []byte {
	const left, top, line, unit = 240, 36, 22, 360.0
	bottom := top + line*len(rows)
	svg := fmt.Appendf(nil, `<svg xmlns="http://www.w3.org/2000/svg" width="760" height="%d" font-family="sans-serif" font-size="12">
<rect width="100%%" height="100%%" fill="white"/>
<text x="%d" y="20">Time of hb (bar) and lower bound (mark), relative to GNU parallel</text>
`, bottom+26, left)
	for i, r := range rows {
		y, peer := top+line*i, r.parallel.took.Seconds()
		ratio, colour := r.hb.took.Seconds()/peer, "#56b4e9"
		if ratio >= 1.005 {
			colour = "#e69f00"
		}
		svg = fmt.Appendf(svg, `<text x="%d" y="%d" text-anchor="end">%s</text>`, left-8, y+12, html.EscapeString(r.scenario.Name))
		svg = fmt.Appendf(svg, `<rect x="%d" y="%d" width="%.0f" height="16" fill="%s"/>`, left, y, unit*ratio, colour)
		svg = fmt.Appendf(svg, `<rect x="%.0f" y="%d" width="2" height="16"/>`, left+unit*r.bound.Seconds()/peer-1, y)
		svg = fmt.Appendf(svg, `<text x="%.0f" y="%d">%.2f</text>`+"\n", left+unit*max(1, ratio)+8, y+12, ratio)
	}
	return fmt.Appendf(svg, `<path d="M%.0f %dV%d" stroke="gray"/><text x="%.0[1]f" y="%[4]d" text-anchor="middle">first free slot</text>
</svg>
`, left+unit, top-6, bottom, bottom+14)
}
