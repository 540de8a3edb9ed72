#include "service_layer/batch_route.hpp"

#include <map>
#include <utility>

#include "model/documents/fields.hpp"
#include "model/value_text.hpp"

namespace p2p {
namespace {

struct BatchRequest {
  static constexpr std::uint32_t max_parts = 1'000;
  std::vector<BatchPart> parts{};
  BatchStart start{};
  static const DocumentType document;
};
using BatchChange = RouteChange<BatchRequest, Value>;

constexpr std::array batch_part_fields{
    field<&BatchPart::path>("path", "Of the route that takes this body by itself").required().length(1, 64),
    field<&BatchPart::if_match>("if_match",
                                "As in that route's query; compared with the state before the batch")
        .required()
        .length(1, 32'768),
    field<&BatchPart::body>("body").required().schema(R"({"type": "object", "additionalProperties": true})")};
constexpr std::array batch_request_fields{
    field<&BatchRequest::parts>("parts").required().items(1, BatchRequest::max_parts)};
constinit const DocumentType BatchRequest::document =
    document_type<BatchRequest>(batch_request_fields, {.request_name = "BatchRequest"});
constexpr std::array batch_result_fields{
    field<&BatchResult::digest>("digest", "Of the user after this part, for `if_match`").omit_empty(),
    field<&BatchResult::warnings>("warnings").omit_empty()};

BatchParts parts_of_batch(const ChangeCall& call) {
  return static_cast<BatchRequest*>(call.body.get())->parts;
}

/// change_route writes the start record of the first part.
Result<void> prepare_batch(const BatchReader& reader, BatchRequest& request, ChangeCall& call) {
  // Other routes without parameters ignore their query, but a condition there must not get lost.
  if (auto query = Query::parse(call.request.http.query, call.request.route->query); !query)
    return fail(query.error());
  for (BatchPart& part : request.parts) part.event = call.event;
  Result<BatchStart> start = reader(request.parts, call);
  if (!start) return fail(start.error());
  request.start = *std::move(start);
  call.event = request.parts.front().event;
  return {};
}

void finish_batch(const BatchChange& change, Result<Value> result) {
  struct Ending {
    Result<Value> response;
    std::size_t awaited = 0;
  };
  const BatchParts parts = parts_of_batch(change.call());
  const Result<Value> outcome = result ? Result<Value>(Value::object()) : result;
  const auto ending = std::make_shared<Ending>(std::move(result), parts.size());
  change.call().handler_records_outcome = true;
  for (const BatchPart& part : parts)
    change.call().api.node.audit().record_outcome(part.event, outcome,
                                                  [change, ending](Result<Value> recorded) {
                                                    if (!recorded) ending->response = std::move(recorded);
                                                    if (--ending->awaited == 0) change.done(ending->response);
                                                  });
}

void start_batch(const BatchChange& change) {
  struct Starts {
    std::size_t awaited = 0;
    bool are_written = true;
  };
  ChangeCall& call = change.call();
  if (call.is_dry_run)
    return change.body().start([change](const Result<Value>& result) { change.done(result); });
  const BatchParts parts = parts_of_batch(call);
  const auto note_start = [change, &call, starts = std::make_shared<Starts>(parts.size())](bool is_written) {
    starts->are_written = starts->are_written && is_written;
    if (--starts->awaited > 0) return;
    const LogScope scope({call.request.trace, call.request.span});
    if (!starts->are_written)
      return finish_batch(change, fail(call.api.node.audit().cannot_record("nothing was changed")));
    if (call.api.runner.revocations().is_revoked(*call.request.caller))
      return finish_batch(change, fail(Errc::unauthenticated, "revoked"));
    change.body().start(std::bind_front(&finish_batch, change));
  };
  parts.front().event.call = call.event.call;
  for (BatchPart& part : parts.subspan(1))
    part.event.call = call.api.node.audit().record_start(part.event, note_start);
  note_start(true);
}

}  // namespace

constinit const DocumentType BatchPart::document = document_type<BatchPart>(batch_part_fields);
constinit const DocumentType BatchResult::document =
    document_type<BatchResult>(batch_result_fields, {.response_name = "BatchResult"});

Result<void> BatchPart::read_into(std::string_view expected_path, const DocumentType& type,
                                  void* request) const {
  if (path != expected_path)
    return fail(Errc::invalid_params, "path: this batch cannot have requests to " + path);
  if (!body["dry_run"].is_null())
    return fail(Errc::invalid_params, "dry_run: a part of a batch cannot be a dry run; send it by itself");
  std::vector<std::string> ignored;
  if (auto valid = decode_document(type, DocumentForm::request, body, request, &ignored); !valid)
    return valid;
  if (ignored.empty()) return {};
  return fail(Errc::invalid_params, "body: unknown or invalid members: " + names_text(ignored));
}

Route batch_route(Route route, BatchReader reader) {
  return change_route<BatchRequest, Value>(std::move(route), "", &start_batch,
                                           std::bind_front(&prepare_batch, std::move(reader)));
}

void record_batch_differences(BatchParts parts, const Differences& differences) {
  std::map<std::string_view, std::size_t> owners;
  for (std::size_t i = 0; i < parts.size(); ++i)
    for (const std::string& object : parts[i].objects) owners[object] = i;
  Value report;
  differences.report_in(report);
  std::vector<Array> rows(parts.size());
  for (const Value& row : std::as_const(report)["changes"].as_array()) {
    const auto owner = owners.find(row["object"].as_string());
    rows[owner == owners.end() ? 0 : owner->second].push_back(row);
  }
  for (std::size_t i = 0; i < parts.size(); ++i) {
    const std::size_t count = rows[i].size();
    if (count == 0) continue;
    rows[i].resize(std::min(count, Differences::max_recorded));
    parts[i].event.params.set("changes", std::move(rows[i])).set("change_count", count);
  }
}

}  // namespace p2p
