#include "files/copy_request.hpp"

#include "files/file_names.hpp"

namespace p2p {
namespace {

bool read_request_text(const Value& value, std::string& text) {
  text = value.is_string() ? decode_file_name(value.as_string()).value_or("") : "";
  return !text.empty();
}

bool read_request_flag(const Value& value, bool& flag) {
  flag = value == Value(true);
  return value.kind() == Value::Kind::boolean;
}

bool read_request_member(const std::string& key, const Value& value, CopyRequest& request) {
  if (key == "to") return read_request_text(value, request.to);
  if (key == "owner") return read_request_text(value, request.owner);
  if (key == "mode") return read_request_text(value, request.mode);
  if (key == "source") return read_request_text(value, request.source);
  if (key == "dry_run") return read_request_flag(value, request.is_dry_run);
  if (key == "diff") return read_request_flag(value, request.wants_diff);
  if (key == "follow_links") return read_request_flag(value, request.follows_links);
  if (key == "literal") return read_request_flag(value, request.is_literal);
  if (key == "in_place") return read_request_flag(value, request.is_in_place);
  if (key == "backup") return read_request_flag(value, request.keeps_backup);
  if (key == "validate") return read_request_text(value, request.validate) && request.validate.contains("%s");
  if (key == "expand_user") return value == Value(true);
  if (key == "kind") {
    request.kind = value == Value("file") ? CopyTarget::Kind::file : CopyTarget::Kind::folder;
    return value == Value("file") || value == Value("folder");
  }
  if (key != "from" || !value.is_array()) return key == "ticket";
  for (const Value& path : value.as_array())
    if (!read_request_text(path, request.from.emplace_back())) return false;
  return true;
}

}  // namespace

Value CopyRequest::to_value() const {
  Value params = Value::object(), paths;
  for (const std::string& path : from) paths.push_back(encode_file_name(path));
  if (!from.empty()) params.set("from", std::move(paths));
  for (const auto& [key, text] : {std::pair{"to", &to},
                                  {"owner", &owner},
                                  {"mode", &mode},
                                  {"source", &source},
                                  {"validate", &validate}})
    if (!text->empty()) params.set(key, encode_file_name(*text));
  if (kind != CopyTarget::Kind::any) params.set("kind", kind == CopyTarget::Kind::file ? "file" : "folder");
  if (is_dry_run) params.set("dry_run", true);
  if (wants_diff) params.set("diff", true);
  if (follows_links) params.set("follow_links", true);
  if (is_literal) params.set("literal", true);
  if (is_in_place) params.set("in_place", true);
  if (keeps_backup) params.set("backup", true);
  // Release 1.2.0 refuses this member, instead of creating a folder named ~USER.
  if (names_other_home(to)) params.set("expand_user", true);
  return params;
}

Result<CopyRequest> CopyRequest::parse(const Value& params) {
  CopyRequest request;
  if (!params.is_object()) return fail(Errc::invalid_params, "params: expected a JSON object");
  for (const auto& [key, value] : params.as_object())
    if (!read_request_member(key, value, request))
      return fail(Errc::invalid_params,
                  "params: " + key.substr(0, 64) + " is unknown or has an invalid value");
  if (request.from.empty() == request.to.empty())
    return fail(Errc::invalid_params, "params: a copy request needs exactly one of the fields from and to");
  return request;
}

}  // namespace p2p
