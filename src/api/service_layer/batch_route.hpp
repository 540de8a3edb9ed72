// batch_route: a route that takes the requests of single routes as its parts, and makes all of them in one version of a table, or
// none. Every version is signed, saved and announced whole, so a thousand single requests would cost the square of that.
//
//   batch_route({.verb = "POST", .pattern = "/batch/notes", ...}, [](BatchParts parts, ChangeCall&) -> Result<BatchStart> {
//     ... read each part, and name the action and object of its `event` ...
//     return [notes, parts](const BatchDone& done) { ... make the change ... };
//   });
//
// Each part gets the two audit records of its single route, and the batch itself gets none.
//
// Threads: the main loop.
// Lifetime: the parts and the call live as long as a copy of the BatchDone.
#pragma once

#include <span>

#include "model/differences.hpp"
#include "service_layer/change_route.hpp"

namespace p2p {

struct BatchPart {
  std::string path{}, if_match{};
  Value body{};
  // Not members of the request:
  AuditEvent event{};
  std::vector<std::string> objects{};  ///< those that it changes, as Differences names them

  /// Reads the body as a request to `expected_path`. It ignores no member.
  template <class In>
  [[nodiscard]] Result<In> read(std::string_view expected_path) const {
    In request{};
    if (auto valid = read_into(expected_path, In::document, &request); !valid) return fail(valid.error());
    return request;
  }
  static const DocumentType document;

 private:
  [[nodiscard]] Result<void> read_into(std::string_view expected_path, const DocumentType& type,
                                       void* request) const;
};
using BatchParts = std::span<BatchPart>;

/// What a response says about one part.
struct BatchResult {
  std::string digest{};
  std::vector<std::string> warnings{};
  static const DocumentType document;
};

using BatchDone = std::function<void(Result<Value>)>;
using BatchStart = std::function<void(const BatchDone&)>;
/// It must change nothing. Its result runs once, when all start records are on disk.
using BatchReader = std::function<Result<BatchStart>(BatchParts parts, ChangeCall& call)>;

/// Set `doc.response_type`.
[[nodiscard]] Route batch_route(Route route, BatchReader reader);

/// Adds each difference to the record of the part that lists its object, or else to that of the first part.
void record_batch_differences(BatchParts parts, const Differences& differences);

}  // namespace p2p
