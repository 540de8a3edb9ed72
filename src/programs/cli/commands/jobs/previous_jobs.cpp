#include "cli/commands/jobs/previous_jobs.hpp"

#include <utility>

#include "model/risk.hpp"

namespace p2p {

bool lacks_acceptance(const Error& error) {
  return error.code() == Errc::invalid_request && error.message().starts_with("unknown member") &&
         error.message().ends_with(" accept");
}

Result<Value> without_acceptance(Value body) {
  const Result<Acceptance> accepted = Acceptance::read(std::as_const(body)["accept"]);
  if (!accepted) return fail(accepted.error());
  const bool names_service = accepted->text().contains("outage:") && !accepted->covers(Risk::Kind::outage);
  if (names_service || accepted->empty())
    return fail(
        Errc::conflict,
        "--accept: the coordinator runs an earlier release, which cannot accept an outage for one service "
        "alone; upgrade it, or use --accept outage");
  std::erase_if(body.make_object(), [](const Member& member) { return member.first == "accept"; });
  if (accepted->covers(Risk::Kind::cluster)) body.set("allow_outage", true);
  return body;
}

}  // namespace p2p
