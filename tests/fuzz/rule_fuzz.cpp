// A rule from an access table: whatever is accepted is read back as the same, and never allows the node's own
// account.
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <string_view>

#include "base/json/json.hpp"
#include "model/rule.hpp"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  auto document = p2p::json::parse(std::string_view(reinterpret_cast<const char*>(data), size));
  if (!document || !document->is_object()) return 0;
  const auto rule = p2p::from_stored<p2p::Rule>(document->set("id", "a").set("created", 0).set("by", "ann"));
  if (!rule) return 0;
  (void)rule->check();
  (void)rule->warnings();
  (void)rule->selects({"web-1", {{"team", "shop"}}});
  const auto again = p2p::from_stored<p2p::Rule>(p2p::to_stored(*rule));
  if (!again || !again->is_like(*rule)) std::abort();
  for (const p2p::Action action : {p2p::Action::run, p2p::Action::shell, p2p::Action::cp})
    if (rule->covers({.action = action})) std::abort();
  if (rule->covers({.action = p2p::Action::call, .object = "system/execute_command"})) std::abort();
  return 0;
}
