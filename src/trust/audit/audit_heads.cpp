#include "audit/audit_heads.hpp"

#include <algorithm>
#include <filesystem>

#include "base/json/json.hpp"
#include "state/node_id.hpp"

namespace p2p {
namespace {

constexpr std::size_t max_installation = 128;

Value head_document(const AuditHead& head) {
  return Value{{"installation", head.installation}, {"seq", head.link.seq}, {"hash", head.link.hash}};
}

Result<AuditHead> read_head(const Value& head) {
  const Value &installation = head["installation"], &seq = head["seq"], &hash = head["hash"];
  if (!installation.is_string() || installation.as_string().size() > max_installation ||
      seq.kind() != Value::Kind::integer || seq.as_int() < 0 || !hash.is_string() ||
      !is_audit_hash(hash.as_string()))
    return fail(Errc::invalid_request,
                "a message between a node and a witness of its audit log is malformed; check that both nodes "
                "run the same release");
  return AuditHead{.installation = installation.as_string(),
                   .link = {.seq = static_cast<std::uint64_t>(seq.as_int()), .hash = hash.as_string()}};
}

Result<AuditHeads> parse_heads_file(std::string_view text, const std::filesystem::path& file) {
  if (text.empty()) return AuditHeads();
  Result<AuditHeads> heads = read_audit_heads(json::parse(text).value_or(Value()));
  if (!heads) return fail(Errc::unavailable, file.native() + ": is damaged; delete it to start again");
  return heads;
}

Result<void> forget_former_members(const StateDir& state, const std::string& folder,
                                   const std::function<bool(std::string_view)>& is_member) {
  const auto names = state.names_in(folder);
  if (!names) return fail(names.error());
  if (names->size() <= max_witnessed_nodes) return {};
  std::vector<FileChange> removals;
  for (const std::string& name : *names)
    if (!is_member(std::filesystem::path(name).stem().native())) removals.push_back({name, std::nullopt});
  return removals.empty() ? Result<void>() : state.write_together(removals);
}

}  // namespace

Value audit_heads_document(const AuditHeads& heads) {
  Value list = Value::array();
  for (const AuditHead& head : heads) list.push_back(head_document(head));
  return list;
}

Result<AuditHeads> read_audit_heads(const Value& list) {
  if (!list.is_array() || list.size() > max_audit_heads)
    return fail(Errc::invalid_request,
                "malformed list of audit hashes from another node: its length must be at most " +
                    std::to_string(max_audit_heads));
  AuditHeads heads;
  for (const Value& item : list.as_array()) {
    Result<AuditHead> head = read_head(item);
    if (!head) return fail(std::move(head.error()));
    heads.push_back(*std::move(head));
  }
  return heads;
}

Value AuditReport::document() const {
  return Value{{"head", head_document(head)},
               {"settled", audit_heads_document(settled)},
               {"missing", audit_heads_document(missing)}};
}

Result<AuditReport> AuditReport::read(const Value& document) {
  Result<AuditHead> head = read_head(document["head"]);
  if (!head) return fail(std::move(head.error()));
  Result<AuditHeads> settled = read_audit_heads(document["settled"]);
  if (!settled) return fail(std::move(settled.error()));
  Result<AuditHeads> missing = read_audit_heads(document["missing"]);
  if (!missing) return fail(std::move(missing.error()));
  return AuditReport{*std::move(head), *std::move(settled), *std::move(missing)};
}

AuditHeads with_report(AuditHeads remembered, const AuditReport& report) {
  std::erase_if(remembered,
                [&](const AuditHead& head) { return std::ranges::count(report.settled, head) > 0; });
  const auto add = [&](const AuditHead& head) {
    if (head.link.seq > 0 && remembered.size() < max_audit_heads && std::ranges::count(remembered, head) == 0)
      remembered.push_back(head);
  };
  // A name that is taken over again and again must not fill the list.
  const auto is_earlier = [&](const AuditHead& head) {
    return head.installation != report.head.installation;
  };
  while (static_cast<std::size_t>(std::ranges::count_if(remembered, is_earlier)) > max_audit_heads / 2)
    remembered.erase(std::ranges::find_if(remembered, is_earlier));
  std::ranges::for_each(report.missing, add);
  add(report.head);
  return remembered;
}

Result<AuditHeads> remember_audit_head(const StateDir& state, const std::string& folder,
                                       const std::string& node, const AuditReport& report,
                                       const std::function<bool(std::string_view)>& is_member) {
  if (!is_node_id(node))
    return fail(Errc::invalid_request,
                "request refused: only nodes may report the hash of their latest audit record, and the "
                "caller is not a node");
  const std::string file = folder + '/' + node + ".json";
  if (report.head.link.seq == 0) {
    const Result<Secret> text = state.read(file);
    if (!text && text.error().code() != Errc::not_found) return fail(text.error());
    return parse_heads_file(text ? text->reveal() : std::string_view(), state.path() / file);
  }
  AuditHeads heads;
  bool is_new = false;
  Result<void> done = state.update(file, [&](std::string_view text) -> Result<Secret> {
    is_new = text.empty();
    Result<AuditHeads> before = parse_heads_file(text, state.path() / file);
    if (!before) return fail(std::move(before.error()));
    heads = with_report(*std::move(before), report);
    return Secret(json::dump(audit_heads_document(heads)) + '\n');
  });
  if (done && is_new) done = forget_former_members(state, folder, is_member);
  if (!done) return fail(std::move(done.error()));
  return heads;
}

}  // namespace p2p
