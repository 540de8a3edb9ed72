#include "cli/node_selection.hpp"

#include <fmt/format.h>

#include "cli/not_found_hints.hpp"

namespace p2p {

Result<void> check_selection(const Invocation& args, CliContext& /*cli*/, NodeSession& session) {
  return check_named_nodes(args, session.client());
}

std::string batch_lines(const std::vector<std::string>& nodes, std::size_t size) {
  std::string text;
  for (std::size_t i = 0; i < nodes.size(); ++i) {
    text += i % size == 0 ? fmt::format("batch {}  ", i / size + 1) : ", ";
    text += nodes[i];
    if ((i + 1) % size == 0 || i + 1 == nodes.size()) text += '\n';
  }
  return text;
}

}  // namespace p2p
