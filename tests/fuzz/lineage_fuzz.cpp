// A lineage from another node: an accepted one is written and read back unchanged, and a merge includes it.
#include <cstddef>
#include <cstdint>
#include <cstdlib>

#include "fleet/lineage.hpp"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace p2p;
  const Result<Lineage> other = Lineage::parse({reinterpret_cast<const char*>(data), size});
  if (!other) return 0;
  if (Lineage::parse(other->text()).value().text() != other->text()) std::abort();
  const LineageEntries entries{{"a", {.value = 1, .content = "1"}}};
  Lineage own;
  own.record({1, 1, 1}, {}, entries);
  (void)own.merge(entries, *other, {}, 1);
  if (!own.includes(*other)) std::abort();
  return 0;
}
