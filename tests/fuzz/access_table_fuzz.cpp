// Two access tables, separated by a line feed: whatever is accepted is read as the same after it was written, and can be
// merged with the other.
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <string_view>

#include "auth/access_merge.hpp"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string_view text(reinterpret_cast<const char*>(data), size);
  const std::size_t end = text.find('\n');
  const auto own = p2p::AccessTable::parse(text.substr(0, end));
  if (!own) return 0;
  const auto again = p2p::AccessTable::parse(own->serialise().reveal());
  if (!again || again->serialise().reveal() != own->serialise().reveal()) std::abort();
  const auto other = p2p::AccessTable::parse(text.substr(end + 1));
  if (other && !p2p::includes(*own, *other)) (void)p2p::merge_tables(*own, *other, "fuzz", {});
  return 0;
}
