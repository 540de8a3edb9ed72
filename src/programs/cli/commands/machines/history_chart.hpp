// Draws the response of GET /cluster/nodes/{id}/history with a line for each series:
//
//                 LAST  AVERAGE  PEAK
//   cpu           3%    5%       87%   ▁▁▂▇▃▁▁   ▁▁▁
#pragma once

#include <cstddef>
#include <string>

#include <p2p/value.hpp>

namespace p2p {

inline constexpr std::size_t history_figures_width = 50;  ///< columns before each chart

/// A bar for each number, from 0 to `top`, and a space for anything else. With more than `width` values, a bar shows the
/// highest of several.
[[nodiscard]] std::string sparkline(const Value& values, double top, std::size_t width);

/// With a heading. `width`: the most columns of a chart.
[[nodiscard]] std::string history_charts(const Value& series, std::size_t width);

}  // namespace p2p
