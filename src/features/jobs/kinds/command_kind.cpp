// The kind of job that runs a command line or a script.
#include <algorithm>

#include <p2p/detail/base64.hpp>

#include "channel/login_user.hpp"
#include "jobs/kinds/job_kind.hpp"
#include "jobs/running/job_vars.hpp"
#include "jobs/running/remote_command.hpp"
#include "model/method_path.hpp"
#include "model/var_name.hpp"

namespace p2p {
namespace {

class CommandKind final : public JobKind {
 public:
  [[nodiscard]] std::string_view name() const override { return "command"; }

  [[nodiscard]] JobTraits traits(const JobSpec& spec) const override {
    const CommandJob& command = of(spec);
    const bool is_outside = command.account || command.service;
    const WantedAction right =
        command.service ? WantedAction{.action = Action::own, .object = *command.service}
                        : WantedAction{.action = Action::run, .account = command.account.value_or("")};
    return {.right = right,
            .account = command.account.value_or(""),
            .service = command.service.value_or(""),
            .has_input = command.has_input,
            .runs_in_task = is_outside || command.has_input,
            .time_to_return = is_outside ? RemoteCommand::grace_for_detached : std::chrono::seconds(0)};
  }

  [[nodiscard]] std::vector<std::string_view> members() const override {
    return {"command", "script", "script_base64", "arguments",   "env",
            "as",      "in",     "stdin",         "working_dir", "vars"};
  }

  [[nodiscard]] Result<void> read(const Value& body, JobSpec& spec) const override {
    const Value &line = body["command"], &script = body["script"], &exact = body["script_base64"];
    if (std::ranges::count(std::array{line.is_null(), script.is_null(), exact.is_null()}, false) != 1)
      return invalid_job("command: expected exactly one of command, script and script_base64");
    CommandJob& command = spec.work.emplace<CommandJob>();
    command.form = !line.is_null() ? Form::line : exact.is_null() ? Form::script : Form::exact_script;
    command.text = text_in(line) + text_in(script);
    if (!detail::append_from_base64(text_in(exact), command.text)) command.text.clear();
    if (!body["as"].is_null()) command.account = text_in(body["as"]);
    if (!body["in"].is_null()) command.service = text_in(body["in"]);
    if (!body["working_dir"].is_null()) command.working_dir = text_in(body["working_dir"]);
    if (!line.is_null() && !body["arguments"].is_null()) return invalid_job(arguments_of_line);
    if (auto valid = read_job_flag(body, "stdin", command.has_input); !valid) return valid;
    if (auto valid = read_job_texts(body, "vars", command.vars); !valid) return valid;
    return read_job_texts(body, "arguments", command.arguments);
  }

  [[nodiscard]] Result<void> complete(JobSpec& spec) const override {
    const CommandJob& command = of(spec);
    if (command.account && !is_account_name(*command.account))
      return invalid_job("as: expected the name of a Unix account, such as root");
    if (command.service && !is_service_name(*command.service))
      return invalid_job("in (--in): expected the name of a service, such as shop");
    if (command.service && command.account)
      return invalid_job(
          "in (--in): cannot be combined with as (--as), because the service has its own account");
    if (command.working_dir && !command.working_dir->starts_with('/'))
      return invalid_job("working_dir: expected a path that starts with /");
    if (spec.wait_offline && (spec.env.size() > 0 || command.has_input))
      return fail(Errc::invalid_params,
                  "wait_offline_ms (--wait-offline): cannot be combined with env or stdin, because their "
                  "values are never stored",
                  Value{{"hint", "let the command read its input from a file on the machine"}});
    if (auto valid = check_job_var_names(command, env_with_params(spec)); !valid) return valid;
    return check_what_runs(command);
  }

  void write(const JobSpec& spec, Value& request) const override {
    const CommandJob& command = of(spec);
    if (command.form == Form::exact_script)
      request.set("script_base64", detail::to_base64(command.text));
    else
      request.set(text_member(command), command.text);
    if (!command.arguments.empty()) request.set("arguments", string_array(command.arguments));
    if (command.working_dir) request.set("working_dir", *command.working_dir);
    add_mode(command, request);
  }

  [[nodiscard]] std::string text(const JobSpec& spec) const override { return of(spec).text; }

  [[nodiscard]] std::string title(const JobSpec& spec) const override {
    if (spec.name.empty()) return text(spec);
    std::string line = spec.name;
    for (const std::string& argument : of(spec).arguments) line += ' ' + argument;
    return line;
  }

  void describe(const JobRecord& job, JobDescription& work) const override {
    const CommandJob& command = of(job.spec);
    work.account = command.account;
    work.service = command.service;
    work.has_input = command.has_input;
    work.vars = command.vars;
  }

  void audit(const JobSpec& spec, Value& params) const override {
    const CommandJob& command = of(spec);
    add_mode(command, params);
    params.set(text_member(command), command.text);
    if (!command.arguments.empty()) params.set("args", string_array(command.arguments));
  }

  [[nodiscard]] Result<CallerPtr> admit(const JobSpec& spec, const Rights& rights, const CallerPtr& by,
                                        const Rights::Nodes& nodes) const override {
    if (auto allowed = admit_job_vars(of(spec), *by); !allowed && spec.runbook.name.empty())
      return fail(allowed.error());
    return JobKind::admit(spec, rights, by, nodes);
  }

 private:
  using Form = CommandJob::Form;
  static constexpr const char* arguments_of_line = "arguments: only valid with a script";

  static const CommandJob& of(const JobSpec& spec) { return std::get<CommandJob>(spec.work); }
  static const char* text_member(const CommandJob& command) {
    return command.form == Form::line ? "command" : "script";
  }

  static void add_mode(const CommandJob& command, Value& document) {
    if (command.account) document.set("as", *command.account);
    if (command.service) document.set("in", *command.service);
    if (command.has_input) document.set("stdin", true);
    if (!command.vars.empty()) document.set("vars", string_array(command.vars));
  }

  static Result<void> check_what_runs(const CommandJob& command) {
    if (std::ranges::any_of(command.arguments, [](const std::string& each) { return each.contains('\0'); }))
      return invalid_job("arguments: an argument contains a NUL byte");
    if (command.form == Form::exact_script)
      return command.text.empty() ? invalid_job("script_base64: expected a script in base64")
                                  : Result<void>();
    if (command.form == Form::line && !command.arguments.empty()) return invalid_job(arguments_of_line);
    if (command.form == Form::line && command.text.size() > max_job_command)
      return invalid_job("command: longer than 96 KiB; send it as a script instead");
    return check_shell_text(command.text, text_member(command));
  }
};

}  // namespace

const JobKind& command_kind() {
  static const CommandKind kind;
  return kind;
}

}  // namespace p2p
