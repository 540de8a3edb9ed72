#include "fleet/reservation.hpp"

#include <algorithm>
#include <array>
#include <iterator>
#include <span>

#include <p2p/convert.hpp>

namespace p2p {
namespace {

constexpr std::array<std::string_view, 4> claim_kinds{"drain", "reboot", "restart", "repair"};
constexpr std::array<std::string_view, 6> clearance_verdicts{"granted", "pending", "wait",
                                                             "blocked", "queued",  "refused"};

template <class Enum>
Enum reservation_word(std::span<const std::string_view> words, const Value& word) {
  const auto found = std::ranges::find(words, std::string_view(word.as_string()));
  if (found == words.end())
    throw Error(Errc::invalid_params, "unknown word " + word.as_string().substr(0, 64));
  return static_cast<Enum>(found - words.begin());
}

/// The previous release has another word for the reboot of a machine whose release it did not know when it made the plan.
MachineClaim::Kind claim_kind_of(const Value& word) {
  return word == Value("unasking_reboot") ? MachineClaim::Kind::reboot
                                          : reservation_word<MachineClaim::Kind>(claim_kinds, word);
}

bool accepts_any_outage(const Acceptance& accepted) {
  const Value names = accepted.to_value();
  return std::ranges::any_of(names.as_array(),
                             [](const Value& name) { return name.as_string().starts_with("outage"); });
}

/// A writer of release 1.5.0 names the outages of a claim only in `last_copies` and in warnings of the form "SERVICE: ...".
/// If it has granted one that is not accepted, the next request replaces that claim.
void judge_earlier_clearance(const ReservationRequest& request, const MachineClaim& claim,
                             Clearance& clearance) {
  const auto add = [&](const std::string& service, const std::string& text) {
    if (!request.accept.covers(Risk::Kind::outage, service))
      clearance.risks.push_back({Risk::Kind::outage, service, text});
  };
  for (const std::string& service : clearance.last_copies) add(service, service + ": no ready copy remains");
  for (const std::string& warning : clearance.warnings)
    if (const std::size_t colon = warning.find(": "); colon < warning.find(' '))
      add(warning.substr(0, colon), warning);
  if (claim.has_begun || clearance.risks.empty() || clearance.verdict != Clearance::Verdict::granted) return;
  clearance.verdict = Clearance::Verdict::blocked;
  clearance.obstacle = clearance.risks.front().text;
}

}  // namespace

Acceptance acceptance_in_order(const Value& order) {
  if (order.find("accept") != nullptr) return Acceptance::read(order["accept"]).value_or(Acceptance());
  Acceptance accepted;
  if (order["keep_available"] != Value(true)) accepted.add(Risk::Kind::outage);
  return accepted;
}

void add_acceptance_to_order(const Acceptance& accepted, Value& order) {
  order.set("accept", accepted.to_value()).set("keep_available", !accepts_any_outage(accepted));
}

Value ReservationRequest::to_value() const {
  Value rows = Value::array();
  for (const MachineClaim& claim : claims)
    rows.push_back(Value{{"node", claim.node},
                         {"kind", claim_kinds.at(static_cast<std::size_t>(claim.kind))},
                         {"dependants", Array(claim.dependants.begin(), claim.dependants.end())},
                         {"begun", claim.has_begun},
                         {"insists", claim.insists},
                         {"services", Array(claim.services.begin(), claim.services.end())}});
  Value order{{"job", job},
              {"claims", std::move(rows)},
              {"one_batch", is_one_batch},
              {"stopped", has_stopped},
              {"change", is_change}};
  add_acceptance_to_order(accept, order);
  return order;
}

Result<ReservationRequest> ReservationRequest::read(const Value& value) {
  try {
    ReservationRequest request{.job = value["job"].as_string(),
                               .accept = acceptance_in_order(value),
                               .is_one_batch = value["one_batch"].as_bool(),
                               .has_stopped = value["stopped"].as_bool(),
                               .is_change = value["change"] == Value(true)};
    for (const Value& row : value["claims"].as_array())
      request.claims.push_back({row["node"].as_string(), claim_kind_of(row["kind"]),
                                row["dependants"].get<std::vector<std::string>>(), row["begun"].as_bool(),
                                row["insists"].as_bool(), row["services"].get<std::vector<std::string>>()});
    return request;
  } catch (const Error& error) {  // of Value, for a member of another type
    return fail(Errc::invalid_request, "reservation: " + error.message());
  }
}

Value clearances_value(const Clearances& clearances) {
  Object machines;
  for (const auto& [node, clearance] : clearances) {
    Array risks;
    std::ranges::transform(clearance.risks, std::back_inserter(risks), &MemberCodec<Risk>::write);
    Object services;
    for (const auto& [service, reason] : clearance.services) services.push_back({service, reason});
    machines.push_back(
        {node, Value{{"verdict", clearance_verdicts.at(static_cast<std::size_t>(clearance.verdict))},
                     {"obstacle", clearance.obstacle},
                     {"warnings", Array(clearance.warnings.begin(), clearance.warnings.end())},
                     {"last_copies", Array(clearance.last_copies.begin(), clearance.last_copies.end())},
                     {"risks", std::move(risks)},
                     {"services", std::move(services)}}});
  }
  return {{"machines", std::move(machines)}};
}

Result<Clearances> read_clearances(const Value& value, const ReservationRequest& request) {
  try {
    Clearances clearances;
    for (const auto& [node, row] : value["machines"].as_object()) {
      Clearance& clearance =
          clearances[node] = {reservation_word<Clearance::Verdict>(clearance_verdicts, row["verdict"]),
                              row["obstacle"].as_string(), row["warnings"].get<std::vector<std::string>>()};
      for (const auto& [service, reason] : row["services"].as_object())
        clearance.services[service] = reason.as_string();
      for (const std::string& service : row["last_copies"].get<std::vector<std::string>>())
        clearance.last_copies.insert(service);
      if (row.find("risks") == nullptr) continue;
      for (const Value& given : row["risks"].as_array()) {
        Result<Risk> risk = MemberCodec<Risk>::read(given);
        if (!risk) return fail(risk.error());
        clearance.risks.push_back(*std::move(risk));
      }
    }
    const Value& machines = value["machines"];
    for (const MachineClaim& claim : request.claims)
      if (const auto own = clearances.find(claim.node);
          own != clearances.end() && machines[claim.node].find("risks") == nullptr)
        judge_earlier_clearance(request, claim, own->second);
    return clearances;
  } catch (const Error& error) {
    return fail(Errc::invalid_params, "reservation: " + error.message());
  }
}

std::optional<Error> ClearanceWait::refusal(const Clearance& clearance, Instant now) {
  if (clearance.verdict != Clearance::Verdict::blocked) hopeful_at_ = now;
  if (clearance.verdict == Clearance::Verdict::refused) return Error(Errc::conflict, clearance.obstacle);
  if (clearance.verdict == Clearance::Verdict::queued) {
    // The first clearance after a long queue may lack a report, which is no reason to refuse.
    deadline_ = std::max(deadline_, now + longest_blocked);
    return std::nullopt;
  }
  // Without risks, the claim is granted as soon as it insists.
  const Instant limit = clearance.risks.empty() ? deadline_ + longest_blocked : deadline_;
  if (now < limit && now - hopeful_at_ < longest_blocked) return std::nullopt;
  const Result<void> accepted = Acceptance().check(clearance.risks);
  return accepted ? Error(Errc::conflict, clearance.obstacle + "; try again later") : accepted.error();
}

}  // namespace p2p
