#include "cli/commands/apply/plan.hpp"

#include <algorithm>

#include "model/documents/fields.hpp"

namespace p2p {
namespace {

constexpr std::array remainder_fields{
    field<&Remainder::kind>("kind").one_of("differs|unknown"), field<&Remainder::object>("object"),
    field<&Remainder::reason>("reason"), field<&Remainder::command>("command").omit_empty()};

}  // namespace

constinit const DocumentType Remainder::document = document_type<Remainder>(remainder_fields);

const NodeRow* ClusterModel::find_machine(std::string_view id) const {
  const auto found = std::ranges::lower_bound(machines, id, {}, &NodeRow::id);
  return found != machines.end() && found->id == id ? &*found : nullptr;
}

Acceptance acceptance_of_all(const Risks& risks) {
  Acceptance accepted;
  for (const Risk& risk : risks) accepted.add(risk.kind, risk.subject);
  return accepted;
}

void add_absent_machine(const std::string& id, const NodeRow* row, ApplyPlan& plan) {
  plan.remainders.push_back(
      {Remainder::Kind::unknown, "machine " + id, row == nullptr ? "it has not joined" : "it is off"});
}

}  // namespace p2p
