// ResponseFormat: how the result of a call is sent, as the request's `Accept` says: as one JSON document, or
// in pieces while the method runs, as lines of JSON (NDJSON) or as server-sent events.
//
//   NDJSON line                                  server-sent event
//   {"item":...}                                 event: item       data: {"item":...}
//   {"progress":{"value":0.4,"text":"..."}}      event: progress   data: {"progress":...}
//   {"result":...,"error":null,"id":...}         event: result     data: the envelope; always the last piece
#pragma once

#include <string>
#include <string_view>

namespace p2p {

enum class ResponseFormat {
  json,          ///< application/json: one document when the method has ended
  ndjson,        ///< application/x-ndjson
  event_stream,  ///< text/event-stream
};

/// The format with the highest weight (q=) in an Accept header; JSON on a tie and for any other media type.
[[nodiscard]] ResponseFormat negotiate_format(std::string_view accept) noexcept;

[[nodiscard]] std::string_view content_type_of(ResponseFormat format) noexcept;

/// Append what precedes and follows the JSON of a piece. `name` is "item", "progress" or "result".
void begin_piece(ResponseFormat format, std::string_view name, std::string& out);
void end_piece(ResponseFormat format, std::string& out);

/// At most 256 bytes of the text of a progress report, which is held for each call whose client reads slowly.
[[nodiscard]] std::string_view shorten_progress_text(std::string_view text) noexcept;

}  // namespace p2p
