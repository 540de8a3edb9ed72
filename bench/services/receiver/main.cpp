// Handles the events and calls of `sender`; for measurements. The copy on the node "broken" fails.
#include <p2p/service.hpp>
using namespace p2p;

class Run : public BaseService {
 public:
  SERVICE_METHOD(on_tick, (name, data), public = true, role = "viewer");
  void on_tick(std::string /*name*/, Value /*data*/) {}
  SERVICE_METHOD(on_audit, (name, data), public = true);
  void on_audit(std::string /*name*/, Value /*data*/) {}

  SERVICE_METHOD(work, (), public = true);
  void work() {
    if (node_id() == "broken") throw Error(Errc::method_failed, "broken");
  }
  SERVICE_METHOD(idempotent_work, (), public = true, idempotent = true);
  void idempotent_work() { work(); }
};
EXPORT_SERVICE(Run)
