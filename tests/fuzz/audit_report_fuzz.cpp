// The report of an audit head from another node: whatever is accepted can be stored by a witness and read again.
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <string_view>

#include "audit/audit_heads.hpp"
#include "base/json/json.hpp"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const auto document = p2p::json::parse(std::string_view(reinterpret_cast<const char*>(data), size));
  if (!document) return 0;
  const auto report = p2p::AuditReport::read(*document);
  if (!report) return 0;
  const p2p::AuditHeads heads = p2p::with_report(report->settled, *report);
  const auto again = p2p::read_audit_heads(p2p::audit_heads_document(heads));
  if (!again || *again != heads) std::abort();
  return 0;
}
