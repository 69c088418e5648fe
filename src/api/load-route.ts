import type { Route } from './route.ts'
import type { RouteName } from './routes.ts'

/**
 * Returns `ROUTES[name]`. Building the schemas of all routes takes about as long as starting Node, so the routes of the
 * everyday commands are loaded without the others.
 */
export async function loadRoute(name: RouteName): Promise<Route> {
  switch (name) {
    case 'status':
      return (await import('./status.ts')).STATUS_ROUTE
    case 'host':
      return (await import('./status.ts')).HOST_ROUTE
    case 'health':
      return (await import('./status.ts')).HEALTH_ROUTE
    case 'events':
      return (await import('./events.ts')).EVENTS_ROUTE
    case 'orders':
      return (await import('./power.ts')).ORDERS_ROUTE
    case 'clusters':
    case 'guests':
      return (await import('./cluster.ts')).CLUSTER_ROUTES[name]
    case 'backups':
      return (await import('./backups.ts')).BACKUP_ROUTES[name]
    case 'checks':
      return (await import('./checks.ts')).CHECK_ROUTES[name]
    case 'alerts':
    case 'alert':
    case 'acknowledge':
      return (await import('./alerts.ts')).ALERT_ROUTES[name]
    default:
      return (await import('./routes.ts')).ROUTES[name]
  }
}
