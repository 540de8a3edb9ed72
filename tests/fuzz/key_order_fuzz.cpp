// The record of an idempotency key, and on the next line another node's order for it: what is written can be read again.
#include <cstdint>
#include <cstdlib>

#include "base/json/json.hpp"
#include "service_store/request_keys/key_rules.hpp"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string_view input(reinterpret_cast<const char*>(data), size),
      text = input.substr(0, input.find('\n'));
  const auto record = p2p::KeyRecord::read(p2p::json::parse(text).value_or(p2p::Value()));
  const auto order = p2p::KeyOrder::read(input.substr(text.size()), "web");
  if (!order) return 0;
  if (p2p::KeyOrder::read(order->text(), "web").value().text() != order->text()) std::abort();
  const p2p::KeyStep step = p2p::next_key_step(*order, record, false, p2p::WallTime(std::chrono::hours(1)));
  const auto* const next = std::get_if<p2p::KeyRecord>(&step);
  if (next != nullptr && p2p::KeyRecord::read(p2p::json::parse(next->text()).value()) != *next) std::abort();
  return 0;
}
