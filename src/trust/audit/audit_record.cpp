#include "audit/audit_record.hpp"

#include <algorithm>
#include <charconv>

#include "audit/audit_params.hpp"
#include "base/json/json.hpp"
#include "base/secrets/digest.hpp"

namespace p2p {
namespace {

constexpr std::size_t text_limit = 1024, jti_shown = 8, hash_length = 64;
constexpr std::size_t usual_body_bytes = 480, seal_room = 192;  // reserved, so that the strings need not grow
// More than the longest command, 96 KiB. A whole record must stay below the 1 MiB that is read at a start.
constexpr std::size_t params_limit = std::size_t{128} * 1024;
// Parameters that a record may show are written and hashed in one spelling of numbers and escapes, whatever the client's
// was; so are others up to this size. Larger ones are hashed as they came: to build them would cost more than the call.
constexpr std::size_t normalised_limit = 4096;
constexpr std::string_view seq_key = R"({"seq":)", ts_key = R"(,"ts":")", prev_key = R"(,"prev":")",
                           hash_key = R"(,"hash":")", end = "\"}";

/// `key` includes its punctuation.
void append_member(std::string& out, std::string_view key, std::string_view text) {
  out.append(key);
  json::write_string(text.substr(0, text_limit), out);
}

/// The text after `key`, up to the next quotation mark. Members before the parameters are found first.
std::string_view text_after(std::string_view line, std::string_view key) {
  const std::size_t at = line.find(key);
  if (at == std::string_view::npos) return {};
  line.remove_prefix(at + key.size());
  return line.substr(0, line.find('"'));
}

std::uint64_t number_after(std::string_view line, std::string_view key) {
  const std::string_view digits = text_after(line, key);
  std::uint64_t number = 0;
  (void)std::from_chars(digits.data(), digits.data() + digits.size(), number);
  return number;
}

/// Removes `prefix` from the start of `text`; false when it does not start with it.
bool skip_prefix(std::string_view& text, std::string_view prefix) {
  if (!text.starts_with(prefix)) return false;
  text.remove_prefix(prefix.size());
  return true;
}

std::unexpected<Error> invalid_line(std::string reason) {
  return fail(Errc::invalid_params, std::move(reason));
}

/// "2026-11-22T..." to "20261122"; empty when it is not a date.
std::string date_in(std::string_view text) {
  std::string date;
  for (const std::size_t at : {0U, 1U, 2U, 3U, 5U, 6U, 8U, 9U}) {
    if (at >= text.size() || text[at] < '0' || text[at] > '9') return {};
    date += text[at];
  }
  return date;
}

}  // namespace

void AuditRecord::set_params(const Value& value, bool in_full) {
  std::string text;
  if (!in_full) json::write(value, text);
  if (text.size() <= normalised_limit) {
    text.clear();
    json::write_normalised(value, text);
  }
  params_sha256 = hex(as_text(sha256(text)));
  if (!in_full) return;
  params_cut = text.size() > params_limit;
  params = params_cut ? shortened_params(value, params_limit) : value;
}

std::string audit_body(const AuditRecord& record, std::string_view node, WallTime time) {
  std::string out;
  out.reserve(usual_body_bytes);
  append_member(out, R"(,"ts":)", rfc3339(time));
  append_member(out, R"(,"node":)", node);
  append_member(out, R"(,"actor":)", record.actor);
  append_member(out, R"(,"role":)", record.role);
  if (!record.rule.empty() && record.decision == "allow") append_member(out, R"(,"rule":)", record.rule);
  append_member(out, R"(,"amr":)", record.amr);
  append_member(out, R"(,"jti":)", std::string_view(record.jti).substr(0, jti_shown));
  append_member(out, R"(,"peer":)", record.peer);
  append_member(out, R"(,"action":)", record.action);
  if (!record.starts.empty()) append_member(out, R"(,"starts":)", record.starts);
  append_member(out, R"(,"object":)", record.object);
  append_member(out, R"(,"params_sha256":)", record.params_sha256);
  if (record.params) {
    out += R"(,"params":)";
    json::write(*record.params, out);
  }
  if (record.params_cut) out += R"(,"params_cut":true)";
  append_member(out, R"(,"decision":)", record.decision);
  append_member(out, R"(,"outcome":)", record.outcome);
  out.append(R"(,"ms":)").append(std::to_string(record.ms));
  if (record.count > 0) out.append(R"(,"count":)").append(std::to_string(record.count));
  append_member(out, R"(,"trace_id":)", record.trace_id);
  if (record.call > 0) out.append(R"(,"call":)").append(std::to_string(record.call));
  return out;
}

std::string seal_audit(std::string_view body, AuditLink& link) {
  std::string line;
  line.reserve(body.size() + seal_room);
  line.append(seq_key)
      .append(std::to_string(link.seq + 1))
      .append(body)
      .append(prev_key)
      .append(link.hash)
      .append(end);
  std::string hash = hex(as_text(sha256(line)));
  line.pop_back();
  line.append(hash_key).append(hash).append(end).append("\n");
  link.seq += 1;
  link.hash = std::move(hash);
  return line;
}

std::string_view time_of_audit_line(std::string_view line) { return text_after(line, R"("ts":")"); }

std::uint64_t number_of_audit_line(std::string_view line) {
  return line.starts_with(seq_key) ? number_after(line, seq_key) : 0;
}

std::string_view action_of_audit_line(std::string_view line) { return text_after(line, R"(,"action":")"); }

/// It follows the last "trace_id", so parameters cannot imitate it.
std::uint64_t call_of_audit_line(std::string_view line) {
  const std::size_t at = line.rfind(R"(,"trace_id":")");
  return at == std::string_view::npos ? 0 : number_after(line.substr(at), R"(,"call":)");
}

bool is_audit_hash(std::string_view text) {
  return text.size() == hash_length && text.find_first_not_of("0123456789abcdef") == std::string_view::npos;
}

Result<AuditSeal> read_audit_line(std::string_view line) {
  constexpr std::size_t hash_size = hash_key.size() + hash_length + end.size();
  constexpr std::size_t prev_size = prev_key.size() + hash_length + 1;
  if (line.size() < seq_key.size() + prev_size + hash_size)
    return invalid_line("the line is damaged: it is too short to be an audit record");
  std::string_view text = line.substr(0, line.size() - hash_size);
  std::string_view tail = line.substr(text.size());
  if (!skip_prefix(tail, hash_key) || !tail.ends_with(end) || !is_audit_hash(tail.substr(0, hash_length))) {
    return invalid_line("the line is damaged: it does not end with the record's hash");
  }
  AuditSeal seal;
  seal.link.hash = tail.substr(0, hash_length);
  if (hex(as_text(sha256(std::string(text) + "}"))) != seal.link.hash)
    return invalid_line("the record was changed");

  std::string_view before = text.substr(text.size() - prev_size);
  if (!skip_prefix(before, prev_key))
    return invalid_line("the line is damaged: it lacks the hash of the previous record (the field prev)");
  seal.prev = before.substr(0, hash_length);
  if (!skip_prefix(text, seq_key))
    return invalid_line("the line is damaged: it lacks the record's number (the field seq)");
  const auto [stop, error] = std::from_chars(text.data(), text.data() + text.size(), seal.link.seq);
  if (error != std::errc())
    return invalid_line("the line is damaged: it lacks the record's number (the field seq)");
  text.remove_prefix(static_cast<std::size_t>(stop - text.data()));
  if (skip_prefix(text, ts_key)) seal.date = date_in(text);
  return seal;
}

}  // namespace p2p
