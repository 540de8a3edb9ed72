#include "cli/commands/apply/named_entries.hpp"

#include <algorithm>
#include <utility>

namespace p2p {

void erase_members(Value& object, std::initializer_list<std::string_view> members) {
  std::erase_if(object.make_object(),
                [&](const Member& each) { return std::ranges::count(members, each.first) > 0; });
}

Value entry_schema(DocumentType type, std::initializer_list<std::string_view> omitted, Value& named) {
  type.request_name = type.response_name = "";
  Value schema = document_schema(type, DocumentForm::request, named);
  Value properties = std::as_const(schema)["properties"];
  erase_members(properties, omitted);
  erase_members(schema, {"required"});
  schema.set("properties", std::move(properties));
  return schema;
}

std::unexpected<Error> invalid_with_hint(const TomlNode& node, const std::string& text,
                                         const std::string& hint) {
  Error error = invalid_at(node, text).error();
  error.with("hint", hint);
  return fail(std::move(error));
}

void add_missing_secret(const TomlNode& node, const std::string& object, const std::string& reason,
                        const PlanInput& input, ApplyPlan& plan) {
  plan.remainders.push_back({Remainder::Kind::differs, object, reason});
  if (plan.missing_secret) return;
  std::string hint =
      "set all that is missing, and repeat the command; each prompts, or reads standard input:";
  if (input.secret_commands.empty()) hint = "correct the file, and repeat the command";
  for (const std::string& command : input.secret_commands) hint += '\n' + command;
  plan.missing_secret = invalid_with_hint(node, object + ": " + reason, hint).error();
}

Remainder unreadable_remainder(const std::string& object) {
  return {Remainder::Kind::unknown, object,
          "this release cannot read what is stored; upgrade the coordinators", "p2p_admin status"};
}

}  // namespace p2p
