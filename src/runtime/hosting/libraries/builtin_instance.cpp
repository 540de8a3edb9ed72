#include "hosting/libraries/builtin_instance.hpp"

#include <string>
#include <utility>

#include "hosting/libraries/library.hpp"

namespace p2p {
namespace {

class BuiltinInstance final : public ServiceInstance {
 public:
  BuiltinInstance(const PluginEntry& entry, BaseService* object, std::function<void(BaseService&)> prepare)
      : entry_(entry), object_(object), name_(entry.service_name), prepare_(std::move(prepare)) {
    prepare_(*object_);
  }

  [[nodiscard]] const std::string& name() const override { return name_; }
  [[nodiscard]] std::string_view language() const override { return "cpp"; }
  [[nodiscard]] std::string_view isolation() const override { return "builtin"; }
  [[nodiscard]] const std::string& content_hash() const override { return hash_; }
  [[nodiscard]] BaseService& object() override { return *object_; }

  Recreated recreate() override {
    entry_.destroy(std::exchange(object_, nullptr));
    auto object = create_object(entry_);
    if (!object) return {.problem = object.error().message};
    object_ = *object;
    prepare_(*object_);
    return {};
  }

  CodeLeft unload() override {
    if (object_ != nullptr) entry_.destroy(std::exchange(object_, nullptr));
    return {};
  }

 private:
  const PluginEntry& entry_;
  BaseService* object_;
  std::string name_, hash_;
  std::function<void(BaseService&)> prepare_;
};

}  // namespace

HostingResult<std::unique_ptr<ServiceInstance>> builtin_instance(const PluginEntry& entry,
                                                                 std::function<void(BaseService&)> prepare) {
  if (std::string problem = entry_problem(entry); !problem.empty())
    return failed_step("load", std::move(problem));
  if (entry.service_name == nullptr) return failed_step("load", "a built-in service needs a SERVICE_NAME");
  auto object = create_object(entry);
  if (!object) return failed_step(std::move(object.error()));
  return std::make_unique<BuiltinInstance>(entry, *object, std::move(prepare));
}

}  // namespace p2p
