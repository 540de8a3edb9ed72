#include "files/copy_report.hpp"

#include <algorithm>

#include "files/file_names.hpp"
#include "model/error_table.hpp"

namespace p2p {
namespace {

constexpr std::size_t files_between_counts = 256, max_copy_outcome = 64;
constexpr std::chrono::seconds copy_report_timeout{10};

void raise_copy_count(CopiedPaths& paths, const Value& count) {
  if (count.kind() == Value::Kind::integer && count.as_int() > 0)
    paths.count = std::max(paths.count, static_cast<std::size_t>(count.as_int()));
}

}  // namespace

bool CopiedPaths::add(const std::string& path) {
  const bool is_listed =
      listed.size() == count++ && listed.size() < max_listed && bytes + path.size() <= max_bytes;
  if (!is_listed) return false;
  bytes += path.size();
  listed.emplace_back(path);
  return true;
}

CopyReporter::CopyReporter(UniqueFd node) {
  if (!node) return;
  node_.emplace(std::move(node)).set_timeout(copy_report_timeout);
  send(Value::object());
}

void CopyReporter::add(const CopyMessage& result) {
  using Op = CopyMessage::Op;
  if (result.op != Op::changed && result.op != Op::read && result.op != Op::failed) return;
  const bool has_failed = result.op == Op::failed;
  std::string path = shown_bytes(result.path.empty() ? result.text : result.path);
  if (!has_failed && result.text.starts_with("new folder") && !path.ends_with('/')) path += '/';
  CopiedPaths& paths = has_failed ? failed_ : files_;
  if (paths.add(path))
    send(Value::object().set(has_failed ? "failed" : "file", path));
  else if (paths.count % files_between_counts == 0)
    send(counts());
}

void CopyReporter::finish(const Result<void>& copy) {
  std::string outcome = failed_.count > 0 ? "failed" : "ok";
  if (!copy)
    outcome =
        copy.error().code() == Errc::node_unreachable ? "interrupted" : error_entry(copy.error().code()).name;
  send(counts().set("outcome", outcome));
}

Value CopyReporter::counts() const { return {{"file_count", files_.count}, {"failed_count", failed_.count}}; }

void CopyReporter::send(const Value& message) {
  if (node_ && !node_->send(message)) node_.reset();
}

void AuditedCopy::take(const Value& message) {
  has_begun_ = true;
  if (message["file"].is_string()) files_.add(message["file"].as_string());
  if (message["failed"].is_string()) failed_.add(message["failed"].as_string());
  raise_copy_count(files_, message["file_count"]);
  raise_copy_count(failed_, message["failed_count"]);
  if (message["outcome"].is_string()) outcome_ = message["outcome"].as_string().substr(0, max_copy_outcome);
}

void AuditedCopy::describe_in(Value& params) const {
  params.set("files", files_.listed).set("file_count", files_.count);
  if (failed_.count > 0) params.set("failed", failed_.listed).set("failed_count", failed_.count);
}

}  // namespace p2p
