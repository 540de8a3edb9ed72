from datetime import timedelta

from django.core.management.base import BaseCommand
from django.utils import timezone

from notes.models import Note


class Command(BaseCommand):
    help = "Deletes the notes that are older than a year."

    def handle(self, *args: object, **options: object) -> None:
        count, _ = Note.objects.filter(created__lt=timezone.now() - timedelta(days=365)).delete()
        self.stdout.write(f"old notes deleted: {count}")
