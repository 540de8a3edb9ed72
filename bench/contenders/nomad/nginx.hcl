job "nginx" {
  constraint {
    attribute = "${node.unique.name}"
    value     = "ctl"
  }

  update {
    min_healthy_time = "1s"
  }

  group "nginx" {
    task "nginx" {
      driver = "raw_exec"

      config {
        command = "/usr/sbin/nginx"
        args    = ["-c", "${NOMAD_TASK_DIR}/nginx.conf"]
      }

      template {
        destination   = "local/nginx.conf"
        change_mode   = "signal"
        change_signal = "SIGHUP"
        splay         = "0s"

        wait {
          min = "10ms"
          max = "50ms"
        }

        data = <<END
daemon off;
worker_processes auto;
events {}
http {
  upstream p2p-shop {
    {{ range nomadService "live.shop" }}server {{ .Address }}:{{ .Port }} max_fails=0;
    {{ else }}server 127.0.0.1:1 down;{{ end }}
  }
  server { @location@ }
}
END
      }
    }
  }
}
