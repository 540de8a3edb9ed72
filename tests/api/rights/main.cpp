// Follows the plans of rights_test.py. In C++, only `spawn` starts work that outlives a method.
#include <p2p/service.hpp>

using namespace p2p;

class Run : public BaseService {
 public:
  SERVICE_METHOD(viewer, (plan), public = true, role = "viewer");
  Task<> viewer(Value plan) { return follow(std::move(plan)); }
  SERVICE_METHOD(editor, (plan), public = true);
  Task<> editor(Value plan) { return follow(std::move(plan)); }
  SERVICE_METHOD(admin, (plan), public = true, role = "admin");
  Task<> admin(Value plan) { return follow(std::move(plan)); }
  SERVICE_METHOD(report, (), public = true);
  Task<Value> report() { co_return Value{{"seen", seen_}, {"busy", busy_}}; }

 private:
  Task<> follow(Value plan) {
    const Context& context = co_await this_call();
    seen_.set(plan["id"].as_string(),
              Value{{"user", context.caller.user}, {"role", role_name(context.caller.role)}});
    for (const Value& step : plan["steps"].as_array()) {
      ++busy_;
      if (step["how"] == Value("spawn"))
        spawn("step", [this, step] { return run(step); });
      else
        co_await run(step);
    }
    if (plan["end"] == Value("hang")) co_await sleep(60_s);
    if (plan["end"] == Value("fail")) throw Error(Errc::conflict, "planned");
  }

  Task<> run(Value step) {
    const SimpleLocalProxy chosen = step["how"] == Value("as_service") ? proxy.as_service() : proxy;
    try {
      co_await sleep(Duration{step["pause_ms"].as_int() * 1'000'000});
      co_await chosen[step["service"].as_string()][step["method"].as_string()].timeout(
          Duration{step["timeout_ms"].as_int() * 1'000'000})("plan"_a = step);
    } catch (const Error& error) {
      logger.debug("{}", error.message());
    }
    --busy_;
  }

  Value seen_ = Value::object();
  int busy_ = 0;
};

EXPORT_SERVICE(Run)
