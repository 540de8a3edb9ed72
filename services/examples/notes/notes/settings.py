import os
from urllib.parse import quote

ALLOWED_HOSTS = [os.environ.get("DOMAIN", "localhost"), os.environ.get("HOST", "localhost")]  # the node checks it at HOST
INSTALLED_APPS = ["notes"]
MIDDLEWARE = ["django.middleware.common.CommonMiddleware"]
ROOT_URLCONF = "notes.urls"
TIME_ZONE = "UTC"
USE_TZ = True
DEFAULT_AUTO_FIELD = "django.db.models.BigAutoField"
# The rest comes from PGHOST, PGPORT, PGUSER and PGPASSWORD, which psql and pg_dump read too.
DATABASES = {"default": {"ENGINE": "django.db.backends.postgresql", "NAME": "notes"}}
CELERY_BROKER_URL = f"redis://:{quote(os.environ.get('REDIS_PASSWORD', ''), safe='')}@127.0.0.1:16379"
# After it has reconnected to Redis, Celery 5.2 can stay idle for ever. So the worker exits instead, and its node starts it again.
CELERY_BROKER_CONNECTION_RETRY = False
CELERY_BROKER_TRANSPORT_OPTIONS = {"socket_timeout": 10}  # a machine that has lost power closes no connection
# Without DEBUG, Django would only mail its errors. The node logs what a program prints.
LOGGING = {"version": 1, "disable_existing_loggers": False,
           "handlers": {"stderr": {"class": "logging.StreamHandler"}}, "loggers": {"django": {"handlers": ["stderr"]}}}
