// What a node, a runner and a program tell each other. An accepted order survives another trip, a failure cannot control a
// terminal, and a redirect can neither leave the program nor add to the next request.
#include <cstdint>
#include <cstdlib>

#include "base/json/json.hpp"
#include "runner/program_check.hpp"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string_view bytes(reinterpret_cast<const char*>(data), size);
  const std::string path = p2p::redirected_path(bytes, {{127, 0, 0, 1}, 80});
  if (!path.empty() && (path[0] != '/' || path.find_first_of(" \r\n") != path.npos)) std::abort();
  if (p2p::program_failure_text({{"message", bytes}, {"output", bytes}}).contains('\x1b')) std::abort();
  const auto order = p2p::parse_program_order(p2p::json::parse(bytes).value_or(p2p::Value()));
  if (order && p2p::parse_program_order(p2p::to_value(*order)).value() != *order) std::abort();
  return 0;
}
