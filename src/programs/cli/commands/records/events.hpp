// Parses the event stream of GET /events, and formats events as readable lines:
//
//   12:00:09  worker-8002  joined
//   12:00:10  worker-8002  service hello failed: compile: hello/main.cpp:3:1: expected ';'
//   12:00:11  worker-8002  hello.greet ok, 0.4 ms, by alice
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include <p2p/value.hpp>

#include "base/result.hpp"
#include "base/time/clock.hpp"
#include "cli/output/terminal.hpp"

namespace p2p {

struct ServerSentEvent {
  std::string name;  ///< "node", "service", "reset", "end", ...
  std::string id;    ///< empty when it has none
  Value data;
};

/// Parses server-sent events line by line.
class EventStreamParser {
 public:
  /// Takes a line without its line end and returns an event when the line completes one. Blank lines may be
  /// omitted, because each event has one line of data. parse_error when the data is not JSON.
  [[nodiscard]] Result<std::optional<ServerSentEvent>> feed(std::string_view line);

  /// The value for the header Last-Event-ID when reconnecting; empty before the first id.
  [[nodiscard]] const std::string& last_id() const noexcept { return last_id_; }

 private:
  std::string name_, id_, last_id_;
};

/// With a line end, in local time; with the date when it was not today.
[[nodiscard]] std::string event_line_text(const ServerSentEvent& event, WallTime now,
                                          const Terminal& terminal);
/// The event's data as one object, preceded by `event` and `id`.
[[nodiscard]] Value event_document(const ServerSentEvent& event);

}  // namespace p2p
