// An inventory from a file or another node: whatever is accepted can be written and is then read as the same.
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <string_view>

#include "inventory/inventory.hpp"
#include "state/journal.hpp"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const auto journal = p2p::Journal::parse(std::string_view(reinterpret_cast<const char*>(data), size));
  p2p::Inventory first, second;
  if (!journal) return 0;
  for (const p2p::Value& changes : *journal)
    if (!first.merge(changes, true)) return 0;
  (void)first.complete({}, {}, {});
  if (!second.merge(first.changes(0), true) || second.changes(0) != first.changes(0)) std::abort();
  p2p::Inventory worker;  // its notary takes no signature for genuine
  if (!worker.merge(journal->front())) std::abort();
  const p2p::ClusterView view = worker.complete({}, {}, {});
  for (const p2p::ClusterMember& member : view.members())
    if (!member.labels.empty()) std::abort();
  return 0;
}
