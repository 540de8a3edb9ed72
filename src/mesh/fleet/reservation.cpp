#include "fleet/reservation.hpp"

#include <algorithm>
#include <array>
#include <span>

#include <p2p/convert.hpp>

namespace p2p {
namespace {

constexpr std::array<std::string_view, 5> claim_kinds{"drain", "reboot", "unasking_reboot", "restart",
                                                      "repair"};
constexpr std::array<std::string_view, 6> clearance_verdicts{"granted", "pending", "wait",
                                                             "blocked", "queued",  "refused"};

template <class Enum>
Enum reservation_word(std::span<const std::string_view> words, const Value& word) {
  const auto found = std::ranges::find(words, std::string_view(word.as_string()));
  if (found == words.end())
    throw Error(Errc::invalid_params, "unknown word " + word.as_string().substr(0, 64));
  return static_cast<Enum>(found - words.begin());
}

}  // namespace

Value ReservationRequest::to_value() const {
  Value rows = Value::array();
  for (const MachineClaim& claim : claims)
    rows.push_back(Value{{"node", claim.node},
                         {"kind", claim_kinds.at(static_cast<std::size_t>(claim.kind))},
                         {"dependants", Array(claim.dependants.begin(), claim.dependants.end())},
                         {"begun", claim.has_begun},
                         {"insists", claim.insists},
                         {"services", Array(claim.services.begin(), claim.services.end())}});
  return {{"job", job},
          {"claims", std::move(rows)},
          {"keep_available", keeps_available},
          {"one_batch", is_one_batch},
          {"stopped", has_stopped},
          {"change", is_change}};
}

Result<ReservationRequest> ReservationRequest::read(const Value& value) {
  try {
    ReservationRequest request{.job = value["job"].as_string(),
                               .keeps_available = value["keep_available"].as_bool(),
                               .is_one_batch = value["one_batch"].as_bool(),
                               .has_stopped = value["stopped"].as_bool(),
                               .is_change = value["change"] == Value(true)};
    for (const Value& row : value["claims"].as_array())
      request.claims.push_back({row["node"].as_string(),
                                reservation_word<MachineClaim::Kind>(claim_kinds, row["kind"]),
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
    Object services;
    for (const auto& [service, reason] : clearance.services) services.push_back({service, reason});
    machines.push_back(
        {node, Value{{"verdict", clearance_verdicts.at(static_cast<std::size_t>(clearance.verdict))},
                     {"obstacle", clearance.obstacle},
                     {"warnings", Array(clearance.warnings.begin(), clearance.warnings.end())},
                     {"last_copies", Array(clearance.last_copies.begin(), clearance.last_copies.end())},
                     {"services", std::move(services)}}});
  }
  return {{"machines", std::move(machines)}};
}

Result<Clearances> read_clearances(const Value& value) {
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
    }
    return clearances;
  } catch (const Error& error) {
    return fail(Errc::invalid_params, "reservation: " + error.message());
  }
}

bool ClearanceWait::insists(Instant now) const {
  return policy_ == OutagePolicy::ignore || (policy_ == OutagePolicy::avoid && now >= deadline_);
}

std::optional<std::string> ClearanceWait::refusal(const Clearance& clearance, Instant now) {
  if (clearance.verdict != Clearance::Verdict::blocked) hopeful_at_ = now;
  if (clearance.verdict == Clearance::Verdict::refused) return clearance.obstacle;
  if (clearance.verdict == Clearance::Verdict::queued) {
    // The first clearance after a long queue may lack a report, which is no reason to refuse.
    if (policy_ == OutagePolicy::refuse) deadline_ = std::max(deadline_, now + longest_blocked);
    return std::nullopt;
  }
  if (policy_ != OutagePolicy::refuse || (now < deadline_ && now - hopeful_at_ < longest_blocked))
    return std::nullopt;
  return clearance.obstacle + "; fix that, or omit --keep-available";
}

}  // namespace p2p
