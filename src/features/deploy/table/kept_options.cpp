#include "deploy/table/kept_options.hpp"

#include "base/json/json.hpp"
#include "deploy/cluster_files.hpp"

namespace p2p {
namespace {

Result<Value> read_kept_options(const StateDir& state) {
  const Result<Secret> text = state.read(deployment_options_file.file_name());
  if (!text && text.error().code() == Errc::not_found) return Value::object();
  return text ? json::parse(text->reveal()) : fail(text.error());
}

}  // namespace

Result<void> keep_options(const StateDir& state, const DeploymentTable& table) {
  if (!table.has_options) return {};
  Value options = Value::object();
  for (const Deployment& deployment : table.deployments)
    if (deployment.copies && deployment.copies->replace_unhealthy.count() > 0)
      options.set(deployment.service,
                  Value{{"replace_unhealthy_ms", deployment.copies->replace_unhealthy.count()}});
  const Value kept = read_kept_options(state).value_or(Value());
  for (const SkippedEntry& row : skipped_entries(table))
    if (const Value* const own = kept.find(row.name)) options.set(row.name, *own);
  if (kept == options) return {};
  return state.write(deployment_options_file.file_name(), json::dump(options));
}

Result<bool> restore_options(const StateDir& state, DeploymentTable& table) {
  if (std::exchange(table.has_options, true)) return false;
  const Result<Value> options = read_kept_options(state);
  if (!options)
    return fail(options.error().code(),
                deployment_options_file.file_name() + ": " + options.error().message());
  bool has_changed = false;
  for (Deployment& deployment : table.deployments) {
    const Value& time = (*options)[deployment.service]["replace_unhealthy_ms"];
    if (!deployment.copies || time.kind() != Value::Kind::integer) continue;
    deployment.copies->replace_unhealthy = std::chrono::milliseconds(time.as_int());
    has_changed = true;
  }
  return has_changed;
}

}  // namespace p2p
