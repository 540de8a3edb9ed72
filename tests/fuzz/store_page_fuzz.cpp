// Two pages of a store from other coordinators, one on each line: what is accepted can be merged and sent on. The input is
// also read as an entry and as a head in etcd.
#include <cstdint>
#include <cstdlib>

#include "base/json/json.hpp"
#include "service_store/database_lineage.hpp"
#include "service_store/etcd_keys.hpp"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string_view input(reinterpret_cast<const char*>(data), size),
      first = input.substr(0, input.find('\n'));
  if (const auto row = p2p::read_etcd_entry("key", input);
      row && p2p::read_etcd_entry("key", p2p::etcd_entry_text(*row, 0)) != row)
    std::abort();
  (void)p2p::revision_in_head("group", input);
  p2p::StorePages own, other;
  if (!own.add(p2p::json::parse(first).value_or(p2p::Value())) ||
      !other.add(p2p::json::parse(input.substr(first.size())).value_or(p2p::Value())))
    return 0;
  (void)p2p::compare_lineages(own.image, other.image);
  const p2p::MergedStore merged =
      p2p::merge_store_images("shop", own.image, other.image, 3, p2p::store_size_limit, "head");
  if (!p2p::StorePages().add(merged.image.page(0))) std::abort();
  return 0;
}
