#include "config/managed_settings.hpp"

#include "base/json/json.hpp"
#include "config/config_values.hpp"
#include "config/guarded_file.hpp"
#include "model/value_text.hpp"

namespace p2p {
namespace {

/// Empty if the change is acceptable.
std::string mistake_in_change(const ConfigKey& key, const Value& given) {
  constexpr std::size_t max_value = 8192;
  if (key.name == "node.id" || key.name == "node.port" || key.name == "node.state_dir")
    return "identifies the node and its data, so it can be changed only on the machine";
  if (given.is_null()) return {};
  if (!given.is_string() || given.as_string().size() > max_value) return "must be a string of at most 8 KiB";
  const std::string& text = given.as_string();
  if (key.secret && !holds_path(key) && (text.contains('@') || without_password(text) != text))
    return "contains credentials, which the job and the audit log would keep; put it into a private "
           "configuration file on the machine";
  Config scratch;
  const Result<Value> value = value_of_text(key, text);
  if (key.name == "services.retry_failed" && value && *value == Value(false))
    return "cannot be turned off; to keep a service stopped, use `p2p_admin service disable`";
  const Result<void> read = value ? key.read(key, scratch, *value) : fail(value.error());
  return read ? std::string() : read.error().message();
}

}  // namespace

bool is_managed(const Config& config, std::string_view key) {
  return origin_of(config, *find_config_key(key)).ends_with(managed_origin);
}

ManagedSettings::Texts ManagedSettings::values_with(const Value& changes) const {
  Texts next = values;
  for (const auto& [key, value] : changes.as_object()) {
    next.erase(key);
    if (!value.is_null()) next.emplace(key, value.as_string());
  }
  return next;
}

ManagedSettings ManagedSettings::undone(const std::string& why) const {
  std::vector<std::string> keys;
  for (const auto& [key, value] : values)
    if (!proven.contains(key) || proven.at(key) != value) keys.push_back(key);
  for (const auto& [key, value] : proven)
    if (!values.contains(key)) keys.push_back(key);
  return {proven, proven, 0,
          "the old value of " + names_text(keys, all_names) + " was restored, because " + why};
}

std::string ManagedSettings::text() const {
  Value document{{"starts", starts}, {"restored", restored}, {"alone", is_alone}};
  for (const auto& [member, texts] : {std::pair{"values", &values}, {"proven", &proven}}) {
    Value all = Value::object();
    for (const auto& [key, value] : *texts) all.set(key, value);
    document.set(member, std::move(all));
  }
  return json::dump(document);
}

Result<ManagedSettings> ManagedSettings::read(const std::string& path) {
  const Result<GuardedFile> file = read_guarded(path, Guard::readable, max_bytes);
  if (!file && file.error().code() == Errc::not_found) return ManagedSettings();
  if (!file) return fail(Errc::invalid_params, path + ": " + file.error().message());
  const auto damaged = [&path](const std::string& what) {
    return fail(Errc::invalid_params,
                path + ": " + what + "; delete the file to drop all values of `config set`");
  };
  const Value document = json::parse(file->text).value_or(Value());
  ManagedSettings found{.restored = plain_text(document["restored"]),
                        .is_alone = document["alone"] == Value(true)};
  if (document["starts"].kind() == Value::Kind::integer) found.starts = document["starts"].as_int();
  for (const auto& [member, texts] : {std::pair{"values", &found.values}, {"proven", &found.proven}}) {
    if (!document[member].is_object()) return damaged("the content is damaged");
    for (const auto& [key, value] : document[member].as_object()) {
      if (find_config_key(key) != nullptr)
        (*texts)[key] = plain_text(value);
      else if (texts == &found.values)  // as after a downgrade
        found.restored +=
            (found.restored.empty() ? "" : "; ") + key + " is unknown to this release, and is ignored";
    }
  }
  return found;
}

Result<void> check_setting_changes(const Value& changes) {
  if (!changes.is_object() || changes.size() == 0)
    return fail(Errc::invalid_params, "config: expected an object with at least one setting");
  for (const auto& [name, given] : changes.as_object()) {
    const ConfigKey* const key = find_config_key(name);
    if (key == nullptr) return fail(Errc::invalid_params, unknown_config_key(name));
    if (const std::string mistake = mistake_in_change(*key, given); !mistake.empty())
      return fail(Errc::invalid_params, name + ' ' + mistake);
  }
  return {};
}

}  // namespace p2p
