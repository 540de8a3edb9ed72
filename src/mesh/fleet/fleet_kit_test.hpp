// For tests: a small table, and requests between nodes without a network.
#pragma once

#include <string>

#include "fleet/peers.hpp"

namespace p2p::test_fleet {

/// A table. Its text is the version, a space and the entries.
struct Letters {
  std::uint64_t version = 0;
  std::string entries{};

  [[nodiscard]] std::string serialise() const { return std::to_string(version) + ' ' + entries; }
  static Result<Letters> parse(std::string_view text) {
    const auto space = text.find(' ');
    if (space == text.npos) return fail(Errc::invalid_params, "damaged");
    return Letters{std::stoull(std::string(text)), std::string(text.substr(space + 1))};
  }
};

/// Runs the handler that `to` has for a request without path parameters, as the routes /peer/* do.
inline void deliver(const Peers& to, const std::string& from, const PeerHttpRequest& request,
                    Peers::TextDone done) {
  for (const Peers::Handled& handled : to.handlers()) {
    if (handled.route.pattern != request.target || (handled.route.verb == "GET") != request.json.empty())
      continue;
    Caller sender;
    sender.subject = from;
    return handled.handler({.from = sender, .body = json::parse(request.json).value_or(Value::object())},
                           [is_text = !handled.route.content_type.empty(),
                            done = std::move(done)](const Result<Value>& result) mutable {
                             if (!result) return done(fail(result.error()));
                             done(is_text ? result->as_string() : json::dump(*result));
                           });
  }
  done(fail(Errc::not_found, request.node + " does not have the requested document"));
}

}  // namespace p2p::test_fleet
