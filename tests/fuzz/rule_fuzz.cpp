// A rule from a request or an access table: whatever is accepted is read back as the same, and never allows the node's own
// account.
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <string_view>

#include "base/json.hpp"
#include "model/rule.hpp"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const auto document = p2p::json::parse(std::string_view(reinterpret_cast<const char*>(data), size));
  const auto rule = p2p::Rule::read(document.value_or(p2p::Value()));
  if (!rule) return 0;
  (void)rule->check();
  (void)rule->warnings();
  (void)rule->selects({"web-1", {{"team", "shop"}}});
  const auto again = p2p::Rule::read(rule->to_value());
  if (!again || !again->is_like(*rule)) std::abort();
  for (const p2p::Action action : {p2p::Action::run, p2p::Action::shell, p2p::Action::cp})
    if (rule->covers({.action = action})) std::abort();
  if (rule->covers({.action = p2p::Action::call, .object = "system/execute_command"})) std::abort();
  return 0;
}
