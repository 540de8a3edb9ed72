// Lists of node names as people type and save them.
//
// Pure. Threads: any.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "base/text/text_encoding.hpp"
#include "base/text/trimmed.hpp"

namespace p2p {

/// Without a byte-order mark and the white space around it.
[[nodiscard]] inline std::string bare_node_name(std::string_view name) {
  return std::string(trimmed(without_byte_order_mark(name), " \t\r\n"));
}

/// The comma in web-[1,3] separates nothing. The result may be empty, which a caller must not take for "all nodes".
[[nodiscard]] inline std::vector<std::string> split_node_names(std::string_view list,
                                                               std::string_view separators = ",\r\n") {
  std::vector<std::string> names;
  for (std::size_t begin = 0, end = 0; begin < list.size(); begin = ++end) {
    for (bool in_range = false; end < list.size() && (in_range || !separators.contains(list[end])); ++end)
      if (list[end] == '[' || list[end] == ']') in_range = list[end] == '[';
    if (std::string name = bare_node_name(list.substr(begin, end - begin)); !name.empty())
      names.push_back(std::move(name));
  }
  return names;
}

}  // namespace p2p
