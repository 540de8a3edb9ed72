#include "service_layer/mcp/kept_results.hpp"

#include <algorithm>

#include <fmt/format.h>

#include "base/json/json.hpp"
#include "base/secrets/random.hpp"
#include "model/documents/fields.hpp"
#include "service_layer/mcp/result_size.hpp"

namespace p2p::mcp {
namespace {

struct ResultPart {
  std::string id{};
  std::int64_t offset = 0;
  static const DocumentType document;
};
constexpr std::array result_part_fields{
    field<&ResultPart::id>("id", "The id that the truncated result names").required(),
    field<&ResultPart::offset>("offset", "In bytes; default: 0").range(0, INT64_MAX)};
constinit const DocumentType ResultPart::document = document_type<ResultPart>(result_part_fields);

std::string result_owner(const Caller& caller) {
  Value owner = Value::array({caller.subject, caller.user_id, static_cast<int>(caller.role)});
  for (const Scope& scope : caller.scopes) owner.push_back(scope.text);
  return json::dump(owner);
}

}  // namespace

Value describe_read_result() {
  Value named;
  return Value{{"name", read_result_tool},
               {"description",
                "Returns a part of the full text of a truncated result, without running its tool again. "
                "Until `next` is null, call it again with `next` as `offset`"},
               {"inputSchema", document_schema(ResultPart::document, DocumentForm::request, named)},
               {"outputSchema", Value{{"type", "object"}}},
               {"annotations", Value{{"readOnlyHint", true}, {"destructiveHint", false}}}};
}

KeptResults::~KeptResults() {
  while (!entries_.empty()) drop(entries_.begin());
}

std::string KeptResults::keep(const Caller& caller, std::string_view text) {
  while (!entries_.empty() && bytes_ + text.size() > max_bytes) drop(entries_.begin());
  const auto entry = entries_.insert(entries_.end(), {fmt::format("{:016x}", SystemRandom().next()),
                                                      result_owner(caller), std::string(text)});
  bytes_ += text.size();
  mark_used(entry);
  return entry->id;
}

Result<Value> KeptResults::read(const Caller& caller, const Value& arguments) {
  const Result<ResultPart> wanted = from_request<ResultPart>(arguments);
  if (!wanted) return fail(wanted.error());
  const auto entry = std::ranges::find(entries_, wanted->id, &Entry::id);
  if (entry == entries_.end() || entry->owner != result_owner(caller))
    return fail(Errc::not_found,
                "id: this node has no such result, or no longer keeps it; call its tool again only if that "
                "changes nothing, and use follow_job for a job");
  const std::string_view text = entry->text;
  const auto offset = static_cast<std::size_t>(wanted->offset);
  if (!is_character_start(text, offset))
    return fail(Errc::invalid_params, "offset: expected 0, or `next` of the previous part");
  mark_used(entry);
  const std::string_view part = fitting_prefix(text.substr(offset), max_page_bytes);
  const std::size_t end = offset + part.size();
  return Value{
      {"next", end < text.size() ? Value(end) : Value()}, {"total_bytes", text.size()}, {"text", part}};
}

void KeptResults::mark_used(Place entry) {
  entries_.splice(entries_.end(), entries_, entry);
  loop_.cancel(entry->expiry);
  entry->expiry = loop_.post_at(loop_.clock().now() + lifetime, [this, entry] { drop(entry); });
}

void KeptResults::drop(Place entry) {
  loop_.cancel(entry->expiry);
  bytes_ -= entry->text.size();
  entries_.erase(entry);
}

}  // namespace p2p::mcp
