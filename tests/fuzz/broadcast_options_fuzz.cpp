// The body of a broadcast: an accepted one selects each node at most once, and has possible amounts.
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <string_view>

#include "base/json/json.hpp"
#include "fleet/broadcast.hpp"

namespace {

using namespace p2p;

void must(bool holds) {
  if (!holds) std::abort();
}

const NodeRows rows = read_node_rows(*json::parse(R"([
  {"node_id":"node-1","hostname":"ctl.example.com","self":true,"role":"coordinator","status":"alive","state":"ready","tags":{},"services":["system"]},
  {"node_id":"web-1","self":false,"role":"worker","status":"alive","state":"draining","tags":{"zone":"a"},"services":[]},
  {"node_id":"web-2","self":false,"role":"worker","status":"left","state":"left","tags":{"x":"1"},"services":["shop"]}])"));

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  auto body = json::parse({reinterpret_cast<const char*>(data), size});
  if (!body) return 0;
  const auto options = BroadcastOptions::read(*std::move(body));
  if (!options) {
    must(!options.error().message().empty());
    return 0;
  }
  must(!options->method.empty() && !(options->first && options->quorum));
  must(options->batch.resolve(3, 1) >= 1);
  if (options->quorum) must(options->quorum->resolve(3, 1) >= 1);
  std::vector<std::string> ids = choose_nodes(*options, rows, {1, 2}).ids;
  (void)options->select.unmatched(rows);
  std::ranges::sort(ids);
  must(std::ranges::adjacent_find(ids) == ids.end());
  return 0;
}
