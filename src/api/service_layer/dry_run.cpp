#include "service_layer/dry_run.hpp"

#include "model/labels.hpp"

namespace p2p {

Result<Preview> preview_of(const Query& query) {
  const std::string_view asked = query.get("dry_run");
  if (asked == "true" || asked == "1") return std::make_shared<Differences>();
  if (asked == "false" || asked == "0" || !query.has("dry_run")) return Preview();
  return fail(Errc::invalid_request, "dry_run: expected true or false");
}

Result<Value> with_preview(Result<Value> response, const Preview& preview) {
  if (response && preview) preview->report_in(*response);
  return response;
}

void preview_machine_removal(const NodeRow& machine, Differences& differences) {
  differences.compare(
      "machine " + machine.id,
      Value{{"role", machine.role}, {"status", machine.status}, {"labels", labels_value(machine.labels)}},
      Value());
}

}  // namespace p2p
